/** Controls a load at a fixed rate (load-process.ts), and summarizes its latencies during a piece of work. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from '#bench/servers/dial.ts';
import type { CertificateFiles } from '#bench/servers/peers.ts';

export interface SteadyLoad {
  readonly keys: number;
  readonly valueBytes: number;
  readonly perSecond: Readonly<Record<'get' | 'set', number>>;
}

/** Each request is answered with the samples since the previous one. */
export type LoadRequest =
  { readonly type: 'start'; readonly port: number } | { readonly type: 'take' | 'stop' };

type Kind = 'get' | 'set' | 'generator';

/** Latencies in milliseconds. `generator` has the delays of the generator's own timer. */
export type Samples = Readonly<Record<Kind, number[]>>;

export interface Percentiles {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The p99 of the replies in each second. A second without replies counts as 1,000 ms. */
  readonly bySecondMs: readonly number[];
}

export interface Phase extends Readonly<Record<Kind, Percentiles>> {
  readonly seconds: number;
}

const SECOND_MS = 1000;

function quantile(values: readonly number[], part: number): number {
  const sorted = Float64Array.from(values).sort();
  return Number((sorted.at(Math.ceil(sorted.length * part) - 1) ?? SECOND_MS).toPrecision(3));
}

function percentilesOf(seconds: readonly (readonly number[])[]): Percentiles {
  const all = seconds.flat();
  return {
    p50Ms: quantile(all, 0.5),
    p99Ms: quantile(all, 0.99),
    maxMs: quantile(all, 1),
    bySecondMs: seconds.map((one) => quantile(one, 0.99)),
  };
}

export class Generator {
  readonly #child: ChildProcess;
  readonly #exit = new AbortController();
  readonly ready: Promise<unknown>;

  constructor(load: SteadyLoad, certificate: CertificateFiles) {
    this.#child = fork(
      join(import.meta.dirname, 'load-process.ts'),
      [JSON.stringify(load), JSON.stringify(certificate)],
      {
        execArgv: ['--single-threaded-gc'],
        serialization: 'advanced',
      },
    );
    this.#child.once('exit', () => this.#exit.abort(new Error('the load generator exited')));
    this.ready = this.#answer();
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Runs the load from `leadMs` before `work` until the end of the second in which `work` ends. */
  async measure({ port }: Endpoint, leadMs: number, work: () => Promise<unknown>): Promise<Phase> {
    await this.#ask({ type: 'start', port });
    await sleep(leadMs);
    await this.#ask({ type: 'take' });
    const startMs = performance.now();
    const samples: Samples[] = [];
    let seconds = 0;
    const collect = async (): Promise<void> => {
      for (let isLast = false; !isLast;) {
        await sleep(SECOND_MS);
        isLast = seconds > 0;
        samples.push(await this.#ask({ type: isLast ? 'stop' : 'take' }));
      }
    };
    const ended = (): void => {
      seconds = Math.ceil(performance.now() - startMs) / SECOND_MS;
    };
    await Promise.all([work().finally(ended), collect()]);
    const of = (kind: Kind): Percentiles => percentilesOf(samples.map((one) => one[kind]));
    return { seconds, get: of('get'), set: of('set'), generator: of('generator') };
  }

  close(): void {
    this.#child.kill();
  }

  #ask(request: LoadRequest): Promise<Samples> {
    if (this.#child.connected) this.#child.send(request);
    return this.#answer();
  }

  async #answer(): Promise<Samples> {
    const [samples] = (await once(this.#child, 'message', { signal: this.#exit.signal })) as [
      Samples,
    ];
    return samples;
  }
}
