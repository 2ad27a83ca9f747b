/**
 * Routes commands to the primaries of one side. Unlike a client library, it never sends a command again after a lost
 * connection: a repeated RPUSH would corrupt a value. Callers repeat a whole key with {@link retrying}.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { slotOfKey } from '#base/slot.ts';
import { hasCode, NoDatabaseError, orNull, RefusedError, TransientError } from '#copy/errors.ts';
import type { Command, Connection, Value } from './connection.ts';
import { type Endpoint, logIn } from './endpoint.ts';
import { discover, type Topology } from './topology.ts';

const RETRY_PERIOD_MS = 60_000;
const RETRY_DELAY_MS = 250;

export interface Key {
  readonly database: number;
  readonly name: string;
}

/** Runs a command, such as `GET` or `XINFO GROUPS`, with one key as its first argument. */
export type KeyAccess = <T extends Value = string>(command: string, ...args: Command) => Promise<T>;

export interface Sides {
  readonly source: Client;
  readonly target: Client;
}

export class Client {
  readonly endpoint: Endpoint;
  topology: Topology;
  readonly #connections = new Map<string, Promise<Connection>>();
  #refreshing: Promise<void> | null = null;

  constructor(endpoint: Endpoint, topology: Topology) {
    this.endpoint = endpoint;
    this.topology = topology;
  }

  /** The number of keys at the last refresh. */
  get keyCount(): number {
    return this.topology.primaries.reduce((sum, { keyCount }) => sum + keyCount, 0);
  }

  async call<T extends Value = string>(
    address: string,
    database: number,
    command: Command,
  ): Promise<T> {
    return await (await this.#connection(address, database)).call<T>(command);
  }

  key({ database, name }: Key): KeyAccess {
    const slot = slotOfKey(Buffer.from(name, 'latin1'), 0, name.length);
    return async <T extends Value>(command: string, ...args: Command): Promise<T> => {
      const { ranges } = this.topology;
      const { address } = ranges[ranges.findIndex(({ last }) => slot <= last)];
      const words = [...command.split(' '), name, ...args];
      try {
        return await this.call<T>(address, database, words);
      } catch (error) {
        if (!hasCode(error, 'ASK')) throw error;
        const importer = await this.#connection(error.reply.split(' ')[2], database);
        return (await Promise.all([importer.call(['ASKING']), importer.call<T>(words)]))[1];
      }
    };
  }

  /** Reads the topology again. Only a refresh replaces lost connections, so no restart goes unnoticed. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#rediscover().finally(() => {
      this.#refreshing = null;
    });
    return this.#refreshing;
  }

  async close(): Promise<void> {
    for (const opening of this.#connections.values()) (await opening.catch(() => null))?.close();
  }

  async #rediscover(): Promise<void> {
    const { seeds, sentinel } = this.endpoint;
    const known = sentinel === null ? this.topology.primaries.map(({ address }) => address) : [];
    this.topology = await discover(this.endpoint, [...seeds, ...known]);
    for (const [id, opening] of this.#connections) {
      if ((await opening.catch(() => null))?.isOpen !== true) this.#connections.delete(id);
    }
  }

  #connection(address: string, database: number): Promise<Connection> {
    const id = `${address}/${database}`;
    const connection = this.#connections.get(id) ?? this.#open(address, database);
    this.#connections.set(id, connection);
    return connection;
  }

  async #open(address: string, database: number): Promise<Connection> {
    const connection = await logIn(this.endpoint, address);
    try {
      if (
        database !== 0 &&
        (await orNull(connection.call(['SELECT', database]), /^ERR /)) === null
      ) {
        throw new NoDatabaseError(
          `${this.endpoint.label} has no database ${database}: use a server in standalone mode`,
        );
      }
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }
}

/** Connects to both sides for the duration of `work`. */
export async function withSides<T>(
  from: Endpoint,
  to: Endpoint,
  work: (sides: Sides) => Promise<T>,
): Promise<T> {
  const source = new Client(from, await discover(from, from.seeds));
  const target = new Client(to, await discover(to, to.seeds));
  const sourceIds = new Set(source.topology.primaries.map(({ runId }) => runId));
  if (target.topology.primaries.some(({ runId }) => sourceIds.has(runId))) {
    throw new RefusedError('the source and the target are the same server');
  }
  try {
    return await work({ source, target });
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}

export async function refreshBoth({ source, target }: Sides): Promise<void> {
  await Promise.all([source.refresh(), target.refresh()]);
}

/** Repeats idempotent `work` through failovers and slot migrations. */
export async function retrying<T>(sides: Sides, work: () => Promise<T>): Promise<T> {
  for (let deadlineMs: number | null = null; ; ) {
    try {
      if (deadlineMs !== null) await refreshBoth(sides);
      return await work();
    } catch (error) {
      deadlineMs ??= performance.now() + RETRY_PERIOD_MS;
      if (!(error instanceof TransientError) || performance.now() > deadlineMs) throw error;
      await delay(RETRY_DELAY_MS);
    }
  }
}
