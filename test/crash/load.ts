/**
 * Generates the load for the crash tests. Several clients each run several command loops and record every outcome in a
 * {@link Ledger}. A failed command is counted, and its loop continues.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { Prng } from '#base/prng.ts';
import type { Ledger } from './ledger.ts';

/** The number of `counter:N` keys. */
export const COUNTERS = 16;
/** The number of `watched:N` keys. They are counters that only these clients increment. */
export const WATCHED = 16;
const PAIRS = 4;
/** The longest time that a command may be in flight while all members are running. */
const ANSWERED_WITHIN_MS = 30_000;
/** The interval for checking whether a client has stopped reconnecting. */
export const REVIVE_INTERVAL_MS = 1000;
/** The ioredis error message for a command that times out. */
const TIMED_OUT = 'Command timed out';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface LoadOptions {
  readonly endpoints: readonly Endpoint[];
  /** PEM; null without TLS. */
  readonly ca: string | null;
  readonly clients: number;
  readonly loopsPerClient: number;
  readonly seed: number;
  readonly ledger: Ledger;
  /**
   * How long a client waits for a reply before it tries another member. If null, it waits until the connection closes.
   */
  readonly commandTimeoutMs?: number | null;
  /** True for standalone mode. Each client connects to one member, assigned round-robin, and follows no redirects. */
  readonly standalone?: boolean;
}

/** A client of a whole cluster, or of one member. */
type Client = Cluster | Redis;

const LATE = Symbol('late');

/** The command that one loop has in flight. */
interface InFlight {
  readonly client: number;
  command: string;
  /** In ms of the monotonic clock. */
  sinceMs: number;
}

/** When writes were acknowledged, in ms of the monotonic clock, ascending. */
export type AcknowledgementTimes = readonly number[];

export class Load {
  readonly #ledger: Ledger;
  readonly #clients: Client[];
  readonly #options: LoadOptions;
  readonly #acknowledged: number[] = [];
  /** When those writes were sent, in the same order. */
  readonly #begun: number[] = [];
  readonly #errors = new Map<string, number>();
  #running = false;
  #loops: Promise<void>[] = [];
  readonly #inFlight = new Set<InFlight>();
  readonly #revivals: NodeJS.Timeout;
  #unique = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#ledger = options.ledger;
    this.#clients = Array.from({ length: options.clients }, (_, at) =>
      options.standalone === true ? standaloneClient(options, at) : clusterClient(options),
    );
    this.#revivals = setInterval(() => this.#revive(), REVIVE_INTERVAL_MS);
  }

  start(): void {
    this.#running = true;
    const { clients, loopsPerClient, seed } = this.#options;
    for (let client = 0; client < clients; client++) {
      for (let loop = 0; loop < loopsPerClient; loop++) {
        this.#loops.push(this.#loop(client, new Prng(seed + client * 1009 + loop)));
      }
    }
  }

  /**
   * Stops the loops and resolves when no command is in flight. If a command gets no reply in time, rejects with the
   * list of commands in flight. Call it while all members are running. The clients stay connected.
   */
  async stop(): Promise<void> {
    this.#running = false;
    await this.#inTime('the last commands', Promise.all(this.#loops));
    this.#loops = [];
  }

  /** Disconnects all clients without waiting for replies. */
  abandon(): void {
    this.#running = false;
    clearInterval(this.#revivals);
    for (const client of this.#clients) client.disconnect();
  }

  /** Resolves when the next write is acknowledged. Rejects after `withinMs`. */
  async nextWrite(withinMs: number): Promise<void> {
    const sinceMs = performance.now();
    while ((this.#acknowledged.at(-1) ?? 0) < sinceMs) {
      if (performance.now() - sinceMs > withinMs) {
        throw new Error(`no write was acknowledged within ${withinMs} ms`);
      }
      await delay(5);
    }
  }

  /** Resolves when all commands that are now in flight have completed. */
  async turn(): Promise<void> {
    const sinceMs = performance.now();
    const isOlder = (command: InFlight): boolean => command.sinceMs < sinceMs;
    const untilOver = async (): Promise<void> => {
      while (this.#running && [...this.#inFlight].some(isOlder)) await delay(5);
    };
    await this.#inTime('commands in flight', untilOver());
  }

  get acknowledged(): AcknowledgementTimes {
    return this.#acknowledged;
  }

  /** Counts the writes that were both sent and acknowledged between two monotonic times. */
  writesBetween(fromMs: number, toMs: number): number {
    const isWithin = (atMs: number, at: number): boolean =>
      atMs < toMs && this.#begun[at] >= fromMs;
    return this.#acknowledged.filter(isWithin).length;
  }

  /** The errors that clients received, with their counts, most frequent first. */
  get errors(): [string, number][] {
    return [...this.#errors].sort((a, b) => b[1] - a[1]);
  }

  /** Reads back every acknowledged write. Call it after the load has stopped. */
  verify(): Promise<void> {
    return this.#inTime('reading back', this.#readBack());
  }

  async #readBack(): Promise<void> {
    const [client] = this.#clients;
    for (const [key, floor] of this.#ledger.counters) {
      this.#ledger.read(key, floor, await readPrimary(client, key));
    }
    for (const keys of inSlots([...this.#ledger.unique.keys()])) {
      const values = await client.mget(...keys);
      for (const [at, key] of keys.entries()) this.#ledger.found(key, values[at]);
    }
  }

  #revive(): void {
    for (const client of this.#clients) if (client instanceof Cluster) revive(client);
  }

  async #inTime(what: string, work: Promise<unknown>): Promise<void> {
    const waiting = new AbortController();
    const late = delay(ANSWERED_WITHIN_MS, LATE, { signal: waiting.signal });
    try {
      if ((await Promise.race([work, late])) === LATE) throw new Error(this.#describeWaiting(what));
    } finally {
      waiting.abort();
    }
  }

  #describeWaiting(what: string): string {
    const nowMs = performance.now();
    const commands = [...this.#inFlight].map(
      ({ client, command, sinceMs }) =>
        `  client ${client}: ${command} for ${Math.round(nowMs - sinceMs)} ms`,
    );
    const clients = this.#clients.map((client, at) => `  client ${at}: ${describeClient(client)}`);
    return [`${what}: no answer within ${ANSWERED_WITHIN_MS} ms`, ...commands, ...clients].join(
      '\n',
    );
  }

  async #loop(at: number, random: Prng): Promise<void> {
    const client = this.#clients[at];
    const inFlight: InFlight = { client: at, command: '', sinceMs: 0 };
    this.#inFlight.add(inFlight);
    while (this.#running) {
      const [command, run] = this.#nextCommand(client, at, random);
      inFlight.command = command;
      inFlight.sinceMs = performance.now();
      try {
        await run();
      } catch (error) {
        const text = error instanceof Error ? error.message : String(error);
        this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
        // An unresponsive member sends no redirect to the new primary.
        if (text === TIMED_OUT && client instanceof Cluster) client.refreshSlotsCache();
        await delay(10);
      }
    }
    this.#inFlight.delete(inFlight);
  }

  /** Returns a description of a random command, and a function that sends it and records the outcome. */
  #nextCommand(client: Client, at: number, random: Prng): [string, () => Promise<void>] {
    const dice = random.below(100);
    if (dice < 30) {
      const counter = `counter:${random.below(COUNTERS)}`;
      const key = dice < 20 ? counter : `watched:${random.below(WATCHED)}`;
      return [`INCR ${key}`, () => this.#increment(client, key)];
    }
    if (dice < 55) return ['SET', () => this.#writeUnique(client, at)];
    if (dice < 75) {
      const key = `counter:${random.below(COUNTERS)}`;
      return [`GETEX ${key}`, () => this.#readCounter(client, key)];
    }
    const pair = random.below(PAIRS);
    if (dice < 85) return [`MULTI of pair ${pair}`, () => this.#incrementPair(client, pair)];
    if (dice < 92) return [`MGET of pair ${pair}`, () => this.#readPair(client, pair)];
    return ['a command on a churn key', () => this.#churn(client, random)];
  }

  async #increment(client: Client, key: string): Promise<void> {
    const floor = this.#ledger.floor(key);
    const begunMs = performance.now();
    const value = await client.incr(key);
    this.#noteWrite(begunMs);
    this.#ledger.incremented(key, floor, value);
  }

  async #readCounter(client: Client, key: string): Promise<void> {
    const floor = this.#ledger.floor(key);
    this.#ledger.read(key, floor, await readPrimary(client, key));
  }

  async #writeUnique(client: Client, at: number): Promise<void> {
    const number = ++this.#unique;
    const key = `{unique${at}}:${number}`;
    const value = `${number}`.padStart(24, 'v');
    const begunMs = performance.now();
    await client.set(key, value);
    this.#noteWrite(begunMs);
    this.#ledger.wrote(key, value);
  }

  /** Increments both counters of a pair in one EXEC. */
  async #incrementPair(client: Client, pair: number): Promise<void> {
    const keys = [`{pair${pair}}a`, `{pair${pair}}b`];
    const floors = keys.map((key) => this.#ledger.floor(key));
    const begunMs = performance.now();
    const results = await client.multi().incr(keys[0]).incr(keys[1]).exec();
    if (results === null) throw new Error('EXEC returned nil');
    for (const [error] of results) if (error !== null) throw error;
    this.#noteWrite(begunMs);
    for (const [at, key] of keys.entries()) {
      this.#ledger.incremented(key, floors[at], Number(results[at][1]));
    }
  }

  async #readPair(client: Client, pair: number): Promise<void> {
    const [first, second] = await client.mget(`{pair${pair}}a`, `{pair${pair}}b`);
    this.#ledger.readPair(`pair ${pair}`, Number(first ?? 0), Number(second ?? 0));
  }

  /** Creates, changes, expires and deletes keys to exercise the digests. The ledger does not record these commands. */
  async #churn(client: Client, random: Prng): Promise<void> {
    const key = `churn:${random.below(50)}`;
    const dice = random.below(4);
    const begunMs = performance.now();
    if (dice === 0) await client.set(key, 'gone soon', 'PX', 20 + random.below(500));
    else if (dice === 1) await client.del(key);
    else if (dice === 2) await client.hset(`${key}:hash`, `field${random.below(20)}`, dice);
    else await client.expire(`${key}:hash`, 1);
    if (dice !== 3) this.#noteWrite(begunMs);
  }

  #noteWrite(begunMs: number): void {
    this.#begun.push(begunMs);
    this.#acknowledged.push(performance.now());
  }
}

/**
 * Reads a counter from the primary. ioredis sets its replica connections to READONLY, and may send a GET to a replica
 * while it knows no primary. That read could be stale, so this uses GETEX, which is routed as a write.
 */
async function readPrimary(client: Client, key: string): Promise<number> {
  return Number((await client.getex(key)) ?? 0);
}

/** Creates a client that searches for a new primary immediately and retries each command a few times. */
export function clusterClient(
  options: Pick<LoadOptions, 'endpoints' | 'ca' | 'commandTimeoutMs'>,
): Cluster {
  const { commandTimeoutMs = null } = options;
  const client = new Cluster([...options.endpoints], {
    redisOptions: {
      ...(options.ca === null ? {} : { tls: { ca: options.ca } }),
      connectTimeout: 2000,
      ...(commandTimeoutMs === null ? {} : { commandTimeout: commandTimeoutMs }),
    },
    slotsRefreshTimeout: 2000,
    clusterRetryStrategy: () => 20,
    retryDelayOnFailover: 20,
    retryDelayOnClusterDown: 20,
    maxRedirections: 5,
  });
  // Failed commands report their own errors.
  client.on('error', () => {});
  return client;
}

/**
 * Works around a bug in ioredis 6.0, which can stay in the status `close` and never complete its commands. It happens
 * when the CLUSTER INFO reply of an earlier connection attempt makes the client `ready` between two attempts. The next
 * attempt is then refused, and nothing starts another when the connections close. Normally that status lasts one tick
 * at most.
 */
export function revive(client: Cluster): void {
  if (client.status === 'close') client.connect().catch(() => {});
}

/** Creates a client of one member. It reconnects indefinitely. */
function standaloneClient(options: LoadOptions, at: number): Redis {
  const { endpoints, ca, commandTimeoutMs = null } = options;
  const client = new Redis({
    ...endpoints[at % endpoints.length],
    ...(ca === null ? {} : { tls: { ca } }),
    connectTimeout: 2000,
    ...(commandTimeoutMs === null ? {} : { commandTimeout: commandTimeoutMs }),
    retryStrategy: () => 20,
    maxRetriesPerRequest: null,
  });
  client.on('error', () => {});
  return client;
}

/** Describes a client's connection state, to help debug commands that never completed. */
function describeClient(client: Client): string {
  if (client instanceof Redis) return `${client.status}, ${client.options.port}`;
  const nodes = client.nodes().map(({ options, status }) => `${options.port} ${status}`);
  return `${client.status}, nodes: ${nodes.join(', ') || 'none'}`;
}

/** Splits keys into groups that MGET accepts: one hash tag and at most 500 keys each. */
function inSlots(keys: readonly string[]): string[][] {
  const byTag = new Map<string, string[]>();
  for (const key of keys) {
    const tag = key.slice(0, key.indexOf('}'));
    const group = byTag.get(tag) ?? [];
    group.push(key);
    byTag.set(tag, group);
  }
  const groups: string[][] = [];
  for (const group of byTag.values()) {
    for (let at = 0; at < group.length; at += 500) groups.push(group.slice(at, at + 500));
  }
  return groups;
}
