/** Runs a real Prometheus on loopback that scrapes the servers of a test. Its data is deleted when it stops. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, vi } from 'vitest';

/** The addresses to scrape, and the chart monitor whose settings apply. */
export interface Target {
  readonly monitor: 'PodMonitor' | 'ServiceMonitor';
  /** Each is host:port, followed by the path if it is not /metrics. */
  readonly addresses: readonly string[];
}

export interface PrometheusOptions {
  /** Called after the test's servers have started. */
  readonly targets: () => Promise<readonly Target[]> | readonly Target[];
  /** The content of each alert rule file. */
  readonly ruleFiles?: readonly string[];
}

/** One series of a query result: its labels and its latest value. */
export interface Row {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/** Starts Prometheus before the first test, after earlier `beforeAll` hooks, and stops it after the last test. */
export function prometheusForTests(options: PrometheusOptions): Prometheus {
  const prometheus = new Prometheus();
  beforeAll(async () => prometheus.start(await options.targets(), options.ruleFiles), 120_000);
  afterAll(() => prometheus.stop());
  return prometheus;
}

export class Prometheus {
  readonly #directory = mkdtempSync(join(tmpdir(), 'holdfast-prometheus-'));
  #process: ChildProcess | null = null;
  #url = '';

  /** The base URL of the Prometheus API. */
  get url(): string {
    return this.#url;
  }

  async start(targets: readonly Target[], ruleFiles: readonly string[] = []): Promise<void> {
    const config = join(this.#directory, 'prometheus.yml');
    const rules = ruleFiles.map((text, at) => {
      const file = join(this.#directory, `rules-${at}.yml`);
      writeFileSync(file, text);
      return file;
    });
    writeFileSync(config, JSON.stringify(configOf(targets, rules)));
    const child = spawn(
      'prometheus',
      [
        `--config.file=${config}`,
        `--storage.tsdb.path=${join(this.#directory, 'data')}`,
        '--web.listen-address=127.0.0.1:0',
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    this.#process = child;
    this.#url = await addressIn(child);
    // Prometheus listens before it has opened its storage, and returns 503 until then.
    await vi.waitUntil(async () => (await fetch(`${this.#url}/-/ready`)).ok, 30_000);
  }

  async stop(): Promise<void> {
    const child = this.#process;
    if (child !== null && child.exitCode === null && child.signalCode === null) {
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGTERM');
      await ended;
    }
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** Runs an instant query. Throws if Prometheus returns an error. */
  async query(expression: string): Promise<Row[]> {
    return await this.ask<Row[]>('query', { query: expression });
  }

  /** Calls a Prometheus API endpoint, such as `query_range`, and returns its result. */
  async ask<T>(call: string, parameters: Readonly<Record<string, string>>): Promise<T> {
    const url = `${this.#url}/api/v1/${call}?${new URLSearchParams(parameters).toString()}`;
    const answer = (await (await fetch(url)).json()) as {
      readonly data?: { readonly result?: T };
      readonly error?: string;
    };
    if (answer.data === undefined) throw new Error(`${answer.error}: ${parameters.query}`);
    return answer.data.result ?? (answer.data as T);
  }

  /** Polls until the query returns `rows` series, or at least one if `rows` is omitted. Throws after 40 seconds. */
  async eventually(expression: string, rows?: number): Promise<Row[]> {
    const endMs = performance.now() + 40_000;
    for (;;) {
      const found = await this.query(expression);
      if (rows === undefined ? found.length > 0 : found.length === rows) return found;
      if (performance.now() > endMs) {
        throw new Error(`${expression} has ${found.length} rows, not ${rows ?? 'some'}`);
      }
      await delay(200);
    }
  }
}

/** The target labels that the Prometheus Operator adds for a ServiceMonitor or PodMonitor. */
const ADDED = Object.fromEntries(
  ['namespace', 'pod', 'container', 'service', 'endpoint', 'node', 'cluster'].map((label) => [
    label,
    'of-the-pod',
  ]),
);

const JOBS = { PodMonitor: 'holdfast', ServiceMonitor: 'operator' };

function configOf(targets: readonly Target[], ruleFiles: readonly string[]): object {
  return {
    global: { scrape_interval: '1s', scrape_timeout: '1s', evaluation_interval: '1s' },
    rule_files: ruleFiles,
    scrape_configs: targets.map(({ monitor, addresses }) => ({
      job_name: JOBS[monitor],
      honor_labels: honorsLabels(monitor),
      static_configs: addresses.map((address) => {
        const { host, pathname } = new URL(`http://${address}`);
        const path = pathname === '/' ? {} : { __metrics_path__: pathname, instance: address };
        return { targets: [host], labels: { ...ADDED, ...path } };
      }),
    })),
  };
}

/** Returns whether the chart sets `honorLabels` on the monitor of this kind. */
function honorsLabels(kind: Target['monitor']): boolean {
  const chart = new URL('../../charts/holdfast/templates/metrics.yaml', import.meta.url);
  const [, monitor] = readFileSync(chart, 'utf8').split(`kind: ${kind}\n`);
  return monitor.split('\n---\n')[0].includes('honorLabels: true');
}

/** Reads the listen address from Prometheus' log. */
function addressIn(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    child.once('error', reject);
    child.once('exit', () => reject(new Error(`prometheus ended: ${text}`)));
    child.stderr?.on('data', (chunk: Buffer) => {
      text = (text + chunk.toString()).slice(-4000);
      const address = /msg="Listening on".* address=(\S+)/.exec(text)?.[1];
      if (address !== undefined) resolve(`http://${address}`);
    });
  });
}
