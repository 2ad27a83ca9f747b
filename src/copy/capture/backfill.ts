/** Sends the existing keys of a Holdfast cluster to one of its change captures, and marks the end with `synced`. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Endpoint } from '#clients/redis/endpoint.ts';
import { hasCode, ReplyError, TransientError } from '#clients/redis/errors.ts';
import { Refusal } from '#clients/redis/reply-parser.ts';
import { Client, type Key, retrying } from '#copy/client/client.ts';
import { discover } from '#copy/client/topology.ts';
import { CopyError } from '#copy/errors.ts';
import { scanKeys } from '#copy/scan.ts';
import type { StreamStatus } from '#protocol/capture/status.ts';
import { reportsOf, untilRelayed } from './reports.ts';

const BACKLOG_WAIT_MS = 50;
const CHECK_INTERVAL_MS = 1000;
const WAITING = 'waiting for the consumers to reduce the backlog';

export interface BackfillResult {
  /** The number of `read` events. A key can have several. */
  readonly events: number;
  readonly streams: readonly { readonly key: string; readonly epoch: number }[];
}

export async function backfillCapture(
  endpoint: Endpoint,
  name: string,
  onProgress: (line: string) => void,
): Promise<BackfillResult> {
  const source = new Client('source', endpoint, await discover(endpoint, endpoint.seeds));
  try {
    return await new Backfill(source, name, onProgress).run();
  } finally {
    await source.close();
  }
}

class Backfill {
  readonly #source: Client;
  readonly #name: string;
  readonly #onProgress: (line: string) => void;
  #streams: readonly StreamStatus[] = [];
  #checkedAtMs = 0;
  #events = 0;

  constructor(source: Client, name: string, onProgress: (line: string) => void) {
    this.#source = source;
    this.#name = name;
    this.#onProgress = onProgress;
  }

  async run(): Promise<BackfillResult> {
    const source = this.#source;
    const prefixes = await this.#untilOpen();
    // A scan can miss the keys of a slot that moves.
    for (let migrations = -1; migrations !== source.migrations; await this.#check(true)) {
      ({ migrations } = source);
      for await (const keys of scanKeys(source)) {
        await this.#emit(keys.filter(({ name }) => prefixes.some((one) => name.startsWith(one))));
        this.#onProgress(`sent ${this.#events} keys`);
      }
    }
    await untilRelayed(this.#source, this.#name, () => this.#onProgress(WAITING));
    for (const stream of this.#streams) await this.#markSynced(stream);
    return {
      events: this.#events,
      streams: this.#streams.map(({ key, epoch }) => ({ key, epoch })),
    };
  }

  /** Waits until no stream has a gap, and returns the prefixes of the capture. */
  async #untilOpen(): Promise<string[]> {
    for (; ; await delay(CHECK_INTERVAL_MS)) {
      const reports = await reportsOf(this.#source, this.#name);
      this.#streams = reports.flatMap(({ streams }) => streams);
      const { prefixes } = reports[0].definition;
      if (this.#streams.every(({ state }) => state !== 'gap'))
        return prefixes.length === 0
          ? ['']
          : prefixes.map((one) => Buffer.from(one).toString('latin1'));
      this.#onProgress(WAITING);
    }
  }

  async #emit(keys: readonly Key[]): Promise<void> {
    let left = keys;
    await this.#check(false);
    while (left.length > 0) {
      left = await retrying(this.#source, () => this.#tryEmit(left));
      if (left.length === 0) return;
      this.#onProgress(`sent ${this.#events} keys; ${WAITING}`);
      await Promise.all([this.#check(false), delay(BACKLOG_WAIT_MS)]);
    }
  }

  /** Returns the keys that must wait for a smaller backlog. */
  async #tryEmit(keys: readonly Key[]): Promise<Key[]> {
    const source = this.#source;
    const replies = await source.pipeline(keys, ({ name }) => [
      ['CAPTURE', 'EMIT', this.#name, name],
    ]);
    this.#events += replies.filter((reply) => reply === '1').length;
    return keys.filter((_, at) => {
      const reply = replies[at];
      if (!(reply instanceof Refusal)) return false;
      const error = new ReplyError(
        `${source.endpoint.label}: ${reply.text}`,
        'CAPTURE',
        reply.text,
      );
      if (error.code === 'TRYAGAIN' || error.code === 'OOM') return true;
      // After a failover or a migration, the member may not be the key's primary.
      throw error.code === 'NOPERM' ? error : new TransientError(error.message);
    });
  }

  /** Stops early if `synced` would be refused, and notices moved slots. */
  async #check(isForced: boolean): Promise<void> {
    if (!isForced && performance.now() - this.#checkedAtMs < CHECK_INTERVAL_MS) return;
    await retrying(this.#source, () => this.#source.refresh());
    const streams = (await reportsOf(this.#source, this.#name)).flatMap((one) => one.streams);
    const broken = streams.find(
      ({ key, epoch, state }) =>
        state === 'gap' || !this.#streams.some((one) => one.key === key && one.epoch === epoch),
    );
    if (broken !== undefined) throw interruption(broken.key);
    this.#checkedAtMs = performance.now();
  }

  async #markSynced({ key, epoch }: StreamStatus): Promise<void> {
    const stream = this.#source.key({ database: 0, name: key });
    try {
      await retrying(this.#source, () => stream('CAPTURE SYNCED', epoch));
    } catch (error) {
      throw hasCode(error, 'EPOCH') ? interruption(key) : error;
    }
  }
}

function interruption(stream: string): CopyError {
  return new CopyError(
    `${stream} had a gap or began a new epoch during the backfill: run the command again`,
  );
}
