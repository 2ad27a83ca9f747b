/**
 * Checks the guarantees about time during the faults: no key expires early because of one wrong clock, time passes again
 * after the clocks have returned, and no replica serves data beyond its staleness limit.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command, Connection } from '#clients/redis/connection.ts';
import { Client, inTime } from '../load/client.ts';
import type { Timeline } from '../report/timeline.ts';
import { eventually, type Route } from './system.ts';

/** The slots of these keys are in different thirds, so that each shard has one. */
const KEYS = ['probe{b}', 'probe{c}', 'probe{a}'];
/** Longer than a jump of all clocks, and shorter than a jump of one. Every write renews it. */
const TTL_SECONDS = 3600;
/** The default of `replica-max-staleness-ms`. */
const MAX_STALENESS_MS = 5000;
const MAX_RETURN_MS = 60_000;
const MAX_ERROR_MS = 2000;
const PACE_MS = 100;

export class TimeProbe {
  readonly #route: Route;
  readonly #timeline: Timeline;
  readonly #addresses: () => readonly string[];
  readonly #writer: Client;
  readonly #readers = new Map<string, Promise<void>>();
  /** For each key, the acknowledged values with the times of their replies. */
  readonly #written = KEYS.map((): { value: number; atMs: number }[] => []);
  #writing: Promise<unknown> | null = null;
  #isStopping = false;
  #reads = 0;
  #oldestMs = 0;

  /** @param addresses those of the data members. */
  constructor(route: Route, timeline: Timeline, addresses: () => readonly string[]) {
    this.#route = route;
    this.#timeline = timeline;
    this.#addresses = addresses;
    this.#writer = new Client(route);
  }

  start(): void {
    this.#writing = this.#write();
  }

  /** Call it after a round. Rejects unless the time of every member is right within a minute. */
  async untilTimeIsRight(): Promise<void> {
    const startMs = performance.now();
    for (const address of this.#addresses()) {
      await eventually(`the time of ${address}`, async () => {
        if (!this.#addresses().includes(address)) return '';
        const connection = await this.#route.connect(address);
        const time = await inTime(connection, connection.call<string[]>(['TIME'])).finally(() =>
          connection.close(),
        );
        const errorMs = Number(time[0]) * 1000 - Date.now();
        return Math.abs(errorMs) <= MAX_ERROR_MS ? '' : `it is off by ${errorMs} ms`;
      });
    }
    if (performance.now() - startMs > MAX_RETURN_MS) throw new Error('the time returned too late');
  }

  /** Deletes the keys, and records the result. */
  async finish(): Promise<void> {
    if (this.#writing === null) return;
    await this.stop();
    for (const key of KEYS) {
      await eventually(`the deletion of ${key}`, async () => {
        const outcome = await this.#writer.send(key, [['DEL', key]]);
        return outcome.type === 'reply' ? '' : JSON.stringify(outcome);
      });
    }
    this.#writer.close();
    const oldest = `${(this.#oldestMs / 1000).toFixed(1)} s`;
    this.#timeline.pass(
      `No key expired early. In ${this.#reads} reads with READONLY, the oldest value was outdated by ${oldest}.`,
    );
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([this.#writing, ...this.#readers.values()]);
  }

  async #write(): Promise<void> {
    for (let value = 1; !this.#isStopping; value++) {
      const at = value % KEYS.length;
      const command: Command = ['SET', KEYS[at], value, 'EX', TTL_SECONDS, 'GET'];
      const outcome = await this.#writer.send(KEYS[at], [command]);
      if (outcome.type === 'reply') {
        if (outcome.value === null && this.#written[at].length > 0)
          this.#timeline.violation(`${KEYS[at]} expired early`);
        this.#written[at].push({ value, atMs: performance.now() });
      }
      for (const address of this.#addresses())
        if (!this.#readers.has(address)) this.#readers.set(address, this.#visit(address));
      await sleep(PACE_MS);
    }
  }

  /** Reads from one member until the connection fails. */
  async #visit(address: string): Promise<void> {
    let connection: Connection | undefined;
    try {
      connection = await this.#route.connect(address);
      await inTime(connection, connection.call(['READONLY']));
      for (; !this.#isStopping; await sleep(PACE_MS)) await this.#read(connection, address);
    } catch {
      await sleep(PACE_MS);
    }
    connection?.close();
    this.#readers.delete(address);
  }

  async #read(connection: Connection, address: string): Promise<void> {
    const sentMs = performance.now();
    const values = await inTime(connection, connection.callAll(KEYS.map((key) => ['GET', key])));
    for (const [at, value] of values.entries()) {
      if (typeof value !== 'string' && value !== null) continue;
      const newer = this.#written[at].find((write) => write.value > Number(value));
      const ageMs = sentMs - (newer?.atMs ?? sentMs);
      this.#reads++;
      this.#oldestMs = Math.max(this.#oldestMs, ageMs);
      if (ageMs > MAX_STALENESS_MS)
        this.#timeline.violation(
          `${address} returned ${value} for ${KEYS[at]}, ${Math.round(ageMs)} ms after a later write`,
        );
    }
  }
}
