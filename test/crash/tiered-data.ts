/**
 * Writes and verifies a data set that is too large to keep a copy of. Each value is a cipher's key stream for its key
 * number and version, so it is incompressible, and the comparison depends on nothing that the database computes.
 */
import { createCipheriv, randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster } from 'ioredis';
import type { LocalCluster } from '#local/cluster.ts';
import { clusterClient, REVIVE_INTERVAL_MS, revive } from './load.ts';

const MIN_BYTES = 200;
const MAX_BYTES = 7800;
const IN_FLIGHT = 400;
const RETRY_MS = 200;
const RETRIES_FOR_MS = 300_000;
const WRITE_PAUSE_MS = 5;
const ZEROS = Buffer.alloc(MAX_BYTES);

export class TieredData {
  readonly keys: number;
  readonly #secret = randomBytes(16);
  readonly #versions: Uint32Array;
  #client: Cluster | null = null;
  #revival: NodeJS.Timeout | undefined;

  constructor(bytes: number) {
    this.keys = Math.ceil((2 * bytes) / (MIN_BYTES + MAX_BYTES));
    this.#versions = new Uint32Array(this.keys);
  }

  get client(): Cluster {
    if (this.#client === null) throw new Error('not connected');
    return this.#client;
  }

  connect(cluster: LocalCluster): void {
    this.disconnect();
    const client = clusterClient({ endpoints: cluster.endpoints, ca: null });
    this.#client = client;
    this.#revival = setInterval(() => revive(client), REVIVE_INTERVAL_MS);
  }

  disconnect(): void {
    clearInterval(this.#revival);
    this.#client?.disconnect();
  }

  async fill(): Promise<void> {
    await this.#forEachKey((number) => retried(() => this.write(number)));
  }

  /** Overwrites random keys while `body` runs. Returns the number of acknowledged writes. */
  async underWrites(body: () => Promise<void>): Promise<number> {
    const end = new AbortController();
    let writes = 0;
    const writer = async (): Promise<void> => {
      for (; !end.signal.aborted; writes++) {
        const number = Math.floor(Math.random() * this.keys);
        this.#versions[number]++;
        await retried(() => this.write(number));
        await delay(WRITE_PAUSE_MS);
      }
    };
    await Promise.all([writer(), body().finally(() => end.abort())]);
    return writes;
  }

  /** Reads every key, and returns the names of the first ones that are missing or have another value. */
  async differences(): Promise<string[]> {
    const names: string[] = [];
    await this.#forEachKey(async (number) => {
      const found = await retried(() => this.#read(number));
      const isEqual = found?.equals(this.valueOf(number)) ?? false;
      if (!isEqual && names.length < 10) names.push(`key:${number}`);
    });
    return names;
  }

  valueOf(number: number): Buffer {
    const start = Buffer.alloc(16);
    start.writeUInt32BE(number, 0);
    start.writeUInt32BE(this.#versions[number], 4);
    const length = MIN_BYTES + ((Math.imul(number, 0x9e3779b1) >>> 8) % (MAX_BYTES - MIN_BYTES));
    return createCipheriv('aes-128-ctr', this.#secret, start).update(ZEROS.subarray(0, length));
  }

  /** One key in ten is a hash, and one in a hundred is a JSON document. */
  write(number: number): Promise<unknown> {
    const [key, value] = [`key:${number}`, this.valueOf(number)];
    if (number % 100 === 1)
      return this.client.call('JSON.SET', key, '$', JSON.stringify([value.toString('base64')]));
    if (number % 10 !== 2) return this.client.set(key, value);
    return this.client.hset(key, 'head', value.subarray(0, 100), 'tail', value.subarray(100));
  }

  async #read(number: number): Promise<Buffer | null> {
    const key = `key:${number}`;
    if (number % 100 === 1) {
      const text = (await this.client.call('JSON.GET', key)) as string | null;
      return text === null ? null : Buffer.from((JSON.parse(text) as string[])[0], 'base64');
    }
    if (number % 10 !== 2) return await this.client.getBuffer(key);
    const parts = await this.client.hmgetBuffer(key, 'head', 'tail');
    return Buffer.concat(parts.filter((part) => part !== null));
  }

  async #forEachKey(visit: (number: number) => Promise<unknown>): Promise<void> {
    for (let first = 0; first < this.keys; first += IN_FLIGHT) {
      const length = Math.min(IN_FLIGHT, this.keys - first);
      await Promise.all(Array.from({ length }, (_, i) => visit(first + i)));
    }
  }
}

/** An error is no wrong result, so the command is repeated. All writes here are idempotent. */
async function retried<T>(command: () => Promise<T>): Promise<T> {
  const endMs = performance.now() + RETRIES_FOR_MS;
  for (;;) {
    try {
      return await command();
    } catch (error) {
      if (performance.now() > endMs || String(error).includes('OOM')) throw error;
      await delay(RETRY_MS);
    }
  }
}
