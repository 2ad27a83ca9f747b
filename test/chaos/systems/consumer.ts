/**
 * Reads the change capture of the main cluster during the faults, and rebuilds the application's keys from its events.
 * It also writes keys that expire, which no workload does.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Command, Value } from '#clients/redis/connection.ts';
import { Client } from '../load/client.ts';
import { PREFIX } from '../load/workloads.ts';
import type { Timeline } from '../report/timeline.ts';
import { eventually, type Route } from './system.ts';

/** The values of documents are omitted, so that the backlog fits in the small resident limit. */
export const CAPTURE = {
  name: 'app',
  prefixes: [PREFIX],
  groups: ['rebuild'],
  maxBytes: '8Mi',
  maxValueBytes: '1Ki',
};
const STREAM = `__changes__:${CAPTURE.name}:0`;
const [GROUP] = CAPTURE.groups;
const IDLE_MS = 50;
const READS: Readonly<Record<string, (key: string) => Command>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, 0, -1],
  hash: (key) => ['HGETALL', key],
  'ReJSON-RL': (key) => ['JSON.GET', key],
};

type Event = Readonly<Record<string, string | undefined>>;

export class Consumer {
  readonly #client: Client;
  readonly #timeline: Timeline;
  /** The last event of each existing key. */
  readonly #keys = new Map<string, Event>();
  /** The events that are not known to be acknowledged, by ID. */
  readonly #pending = new Map<string, string>();
  readonly #counts = { events: 0, expired: 0, epochs: 0 };
  #lastId = '0-0';
  /** False if keys may have changed without an event, until a backfill ends. */
  #isComplete: boolean;
  #running: Promise<void> | null = null;
  #isStopping = false;
  #writes = true;

  /** @param startsEmpty true if the capture starts before the first write. */
  constructor(route: Route, timeline: Timeline, startsEmpty: boolean) {
    this.#client = new Client(route);
    this.#timeline = timeline;
    this.#isComplete = startsEmpty;
  }

  start(): void {
    this.#running = this.#run().catch((error: Error) =>
      this.#timeline.violation(`the consumer failed: ${error.message}`),
    );
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    this.#client.close();
  }

  /** Call it after the load has stopped. `listKeys` returns the keys of the application. */
  async compare(
    listKeys: () => Promise<string[]>,
    backfill: () => Promise<unknown>,
  ): Promise<void> {
    this.#writes = false;
    await eventually('the events to rebuild all keys', async () => {
      if (!this.#isComplete) await backfill();
      const keys = new Set([...(await listKeys()), ...this.#keys.keys()]);
      for (const key of keys)
        if (!(await this.#matches(key))) return `${key} differs from its last event`;
      return this.#isComplete ? '' : 'the backfill is not complete';
    });
    await this.stop();
    const { events, expired, epochs } = this.#counts;
    if (expired === 0 && epochs === 1 && events > 10_000)
      this.#timeline.violation('no key has expired');
    this.#timeline.pass(
      `A consumer rebuilt ${this.#keys.size} keys from ${events} events (${expired} expirations, ${epochs} epochs).`,
    );
  }

  async #run(): Promise<void> {
    for (let round = 0; !this.#isStopping; round++) {
      const key = `${PREFIX}session:${round % 500}`;
      if (this.#writes)
        await this.#client.send(key, [['SET', key, round, 'PX', 1 + (round % 2000)]]);
      // A read with an unknown outcome may have left events pending.
      const isCurrent = (await this.#consume('0')) === 0;
      if (!isCurrent || ((await this.#consume('>')) ?? 0) > 0) continue;
      await sleep(IDLE_MS);
    }
  }

  /** Returns the number of events, or null if the read failed. */
  async #consume(after: string): Promise<number | null> {
    const read = ['XREADGROUP', 'GROUP', GROUP, 'one', 'COUNT', 500, 'STREAMS', STREAM, after];
    const outcome = await this.#client.send(STREAM, [read]);
    if (outcome.type !== 'reply') return await sleep(IDLE_MS, null);
    const entries = (outcome.value as [string, [string, string[]][]][] | null)?.[0][1] ?? [];
    if (entries.length === 0) return 0;
    for (const [id, fields] of entries) this.#receive(id, fields);
    const ids = entries.map(([id]) => id);
    const acknowledged = await this.#client.send(STREAM, [['XACK', STREAM, GROUP, ...ids]]);
    if (acknowledged.type === 'reply') for (const id of ids) this.#pending.delete(id);
    return ids.length;
  }

  #receive(id: string, fields: readonly string[]): void {
    const text = JSON.stringify(fields);
    if (this.#pending.get(id) === text) return;
    const event = objectOf(fields);
    const [epoch, sequence] = this.#lastId.split('-').map(Number);
    const isNext =
      event['op'] === 'start' ? parseInt(id, 10) > epoch : id === `${epoch}-${sequence + 1}`;
    if (!isNext) throw new Error(`the event ${id} follows ${this.#lastId}: ${text.slice(0, 200)}`);
    this.#lastId = id;
    this.#pending.set(id, text);
    this.#apply(event);
  }

  #apply(event: Event): void {
    const { op, key = '' } = event;
    this.#counts.events++;
    if (op === 'expired') this.#counts.expired++;
    if (op === 'start') this.#keys.clear();
    if (op === 'gap' || (op === 'start' && ++this.#counts.epochs > 1)) this.#isComplete = false;
    if (op === 'start' || op === 'gap') this.#timeline.log(`capture: ${op} (${event['reason']})`);
    else if (op === 'synced') this.#isComplete = true;
    else if (op === 'set' || op === 'read') this.#keys.set(key, event);
    else this.#keys.delete(key);
  }

  async #matches(key: string): Promise<boolean> {
    const { type = 'none', value = '', omitted, expiresAt } = this.#keys.get(key) ?? {};
    const read = omitted === undefined ? READS[type] : undefined;
    const outcome = await this.#client.send(key, [read?.(key) ?? ['TYPE', key]]);
    // The comparison waits until the expiring keys are gone, so that the later comparisons of copies are stable.
    if (outcome.type !== 'reply' || Number(expiresAt) > 0) return false;
    const found: Value = outcome.value;
    if (read === undefined) return found === type;
    if (type === 'string' || type === 'ReJSON-RL') return found === value;
    return isDeepStrictEqual(
      type === 'hash' ? objectOf(found as string[]) : found,
      JSON.parse(value),
    );
  }
}

function objectOf(fields: readonly string[]): Event {
  return Object.fromEntries(
    fields.flatMap((name, at) => (at % 2 === 0 ? [[name, fields[at + 1]]] : [])),
  );
}
