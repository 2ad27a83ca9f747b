/**
 * Routes commands to the primaries of one side. Unlike a client library, it never sends a command again after a lost
 * connection: a repeated RPUSH would corrupt a value. Callers repeat a whole key with {@link retrying}.
 */
import { slotOfKey } from '#base/slot.ts';
import { orNull, RefusedError, ReplyError, TransientError } from '#clients/redis/errors.ts';
import type { Command, Connection, Value } from '#clients/redis/connection.ts';
import { type Endpoint, logIn } from '#clients/redis/endpoint.ts';
import { CopyError, NoDatabaseError } from '#copy/errors.ts';
import { isCaptureKey } from '#protocol/capture/names.ts';
import { retry } from '#service/retry/retry.ts';
import { continues, historyOf, lostPrimary } from './history.ts';
import { Refusal } from '#clients/redis/reply-parser.ts';
import { discover, parsePrimary, type Primary, type Topology } from './topology.ts';

const RETRY_PERIOD_MS = 60_000;
/** The lowest `proto-max-bulk-len` that a server accepts. */
const MIN_LIMIT_BYTES = 1024 * 1024;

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
  /** Increases when a refresh finds other processes as primaries. */
  generation = 0;
  /** Increases when a refresh finds that slots have moved between shards. */
  migrations = 0;
  /** The commands that the side is known to lack. */
  readonly unsupported = new Set<string>();
  readonly #side: keyof Sides;
  readonly #sent = new Map<string | number, number>();
  readonly #connections = new Map<string, Promise<Connection>>();
  #refreshing: Promise<void> | null = null;

  constructor(side: keyof Sides, endpoint: Endpoint, topology: Topology) {
    this.#side = side;
    this.endpoint = endpoint;
    this.topology = topology;
    this.#refuseFollowingSource(topology);
  }

  /** The number of keys at the last refresh. */
  get keyCount(): number {
    return this.topology.primaries.reduce((sum, { keyCount }) => sum + keyCount, 0);
  }

  /** The calls that were not refused, by command name in lower case. It omits pipelines, which change no key. */
  get sent(): Record<string, number> {
    return Object.fromEntries(
      this.#sent.entries().map(([name, count]) => [String(name).toLowerCase(), count]),
    );
  }

  async call<T extends Value = string>(
    address: string,
    database: number,
    command: Command,
  ): Promise<T> {
    const connection = await this.#connection(address, database);
    this.#sent.set(command[0], (this.#sent.get(command[0]) ?? 0) + 1);
    try {
      return await connection.call<T>(command);
    } catch (error) {
      if (error instanceof ReplyError)
        this.#sent.set(command[0], (this.#sent.get(command[0]) ?? 0) - 1);
      throw error;
    }
  }

  /**
   * Sends the same number of commands for each key, and returns all replies in order. It neither follows redirections
   * nor rejects for an error reply.
   */
  async pipeline<K extends Key>(
    keys: readonly K[],
    commandsOf: (key: K) => readonly Command[],
  ): Promise<(Value | Refusal)[]> {
    const replies: (Value | Refusal)[] = [];
    const run = async (address: string, database: number, indexes: number[]): Promise<void> => {
      const commands: Command[] = [];
      for (const index of indexes) for (const one of commandsOf(keys[index])) commands.push(one);
      const received = await this.#callAll(address, database, commands);
      const count = commands.length / indexes.length;
      for (let i = 0; i < received.length; i++)
        replies[indexes[Math.floor(i / count)] * count + (i % count)] = received[i];
    };
    const byAddress = Map.groupBy(keys.keys(), (index) => this.#addressOf(keys[index].name));
    await Promise.all(
      [...byAddress].flatMap(([address, all]) =>
        [...Map.groupBy(all, (index) => keys[index].database)].map(([database, indexes]) =>
          run(address, database, indexes),
        ),
      ),
    );
    return replies;
  }

  /** Returns true for a key of a change capture, which is not data of the application. */
  isReserved(name: string): boolean {
    const isOwner = ({ captures }: Primary): boolean =>
      captures !== null && isCaptureKey(name, captures);
    return this.topology.primaries.some(isOwner);
  }

  /** Returns the keys that may be absent. */
  async withoutExisting(keys: readonly Key[]): Promise<Key[]> {
    const types = await this.pipeline(keys, ({ name }) => [['TYPE', name]]);
    return keys.filter((_, index) => types[index] === 'none' || types[index] instanceof Refusal);
  }

  key({ database, name }: Key): KeyAccess {
    return async <T extends Value>(command: string, ...args: Command): Promise<T> => {
      const address = this.#addressOf(name);
      const words = [...command.split(' '), name, ...args];
      for (const word of words) {
        if (typeof word === 'string' && word.length > MIN_LIMIT_BYTES)
          await this.checkLength({ database, name }, word.length);
      }
      try {
        return await this.call<T>(address, database, words);
      } catch (error) {
        if (!(error instanceof ReplyError) || error.askAddress === null) throw error;
        const importer = await this.#connection(error.askAddress, database);
        return (await Promise.all([importer.call(['ASKING']), importer.call<T>(words)]))[1];
      }
    };
  }

  /**
   * Throws if a string or an argument of this size exceeds `proto-max-bulk-len`. The server would close the connection
   * after such an argument, and the caller would retry in vain.
   */
  async checkLength(key: Key, bytes: number): Promise<void> {
    if (bytes <= MIN_LIMIT_BYTES) return;
    const address = this.#addressOf(key.name);
    const reported = this.topology.primaries.find(
      (one) => one.address === address,
    )?.maxArgumentBytes;
    const limit = reported ?? (await this.#probeLimit(address, key, bytes));
    if (bytes <= limit) return;
    const remedy = reported === null ? 'that setting' : 'the memory limit or that parameter';
    const reply = `ERR a string or element has ${bytes} bytes, and proto-max-bulk-len is ${limit}; raise ${remedy}, and run the command again to resume`;
    throw new ReplyError(`${this.endpoint.label}: ${reply}`, '', reply);
  }

  /** Reads the topology again. It rejects if the source may have lost data, which a copy would then delete. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#rediscover().finally(() => {
      this.#refreshing = null;
    });
    return this.#refreshing;
  }

  /**
   * Returns INFO of each primary, or rejects if one is no longer a primary with its earlier data. It records the
   * replication offsets, so that a later primary must have every write that was read before this call.
   */
  async verifyPrimaries(): Promise<string[]> {
    const { topology } = this;
    const addresses = topology.primaries.map(({ address }) => address);
    const infos = await Promise.all(addresses.map((one) => this.call(one, 0, ['INFO', 'all'])));
    const primaries = infos.map((info, i) => parsePrimary(this.endpoint, addresses[i], info));
    const isSame = processesOf(primaries) === processesOf(this.topology.primaries);
    if (!isSame || lostPrimary(topology.primaries, primaries) !== undefined)
      throw new TransientError(`the primaries of ${this.endpoint.label} keep changing`);
    this.topology = { ...this.topology, primaries };
    return infos;
  }

  async close(): Promise<void> {
    for (const opening of this.#connections.values()) (await opening.catch(() => null))?.close();
  }

  async #rediscover(): Promise<void> {
    const { seeds, sentinel } = this.endpoint;
    const known = sentinel === null ? this.topology.primaries.map(({ address }) => address) : [];
    const topology = await discover(this.endpoint, [...seeds, ...known]);
    const lost = lostPrimary(this.topology.primaries, topology.primaries);
    if (this.#side === 'source' && lost !== undefined) {
      throw new CopyError(
        `primary ${lost.address} of the source has restarted, was replaced or became a replica, and may have lost data: check the source; the target keeps its keys`,
      );
    }
    this.#refuseFollowingSource(topology);
    if (processesOf(topology.primaries) !== processesOf(this.topology.primaries)) this.generation++;
    if (layoutOf(topology) !== layoutOf(this.topology)) this.migrations++;
    this.topology = topology;
    for (const [id, opening] of this.#connections) {
      if ((await opening.catch(() => null))?.isOpen !== true) this.#connections.delete(id);
    }
  }

  /** Like a replica, a following cluster can be arbitrarily far behind, and no counter shows the writes it applies. */
  #refuseFollowingSource({ primaries }: Topology): void {
    if (this.#side !== 'source' || !primaries.some(({ isFollowing }) => isFollowing)) return;
    throw new RefusedError(
      `${this.endpoint.label} follows another database, so its data may be old and can change unnoticed: use that database as the source, or promote the cluster first`,
    );
  }

  #addressOf(name: string): string {
    const { primaries, ranges } = this.topology;
    if (primaries.length === 1) return primaries[0].address;
    const slot = slotOfKey(Buffer.from(name, 'latin1'), 0, name.length);
    return ranges[ranges.findIndex(({ last }) => slot <= last)].address;
  }

  /** Returns the limit, or `bytes` if that is lower. CONFIG may be forbidden, but GETBIT refuses larger offsets. */
  async #probeLimit(address: string, { database, name }: Key, bytes: number): Promise<number> {
    const fits = async (length: number): Promise<boolean> => {
      const [reply] = await this.#callAll(address, database, [['GETBIT', name, 8 * length - 1]]);
      // This error has only the generic code ERR.
      return !(reply instanceof Refusal && reply.text.startsWith('ERR bit offset'));
    };
    if (await fits(bytes)) return bytes;
    let [low, high] = [0, bytes];
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (await fits(middle)) low = middle;
      else high = middle;
    }
    return low;
  }

  async #callAll(
    address: string,
    database: number,
    commands: readonly Command[],
  ): Promise<(Value | Refusal)[]> {
    try {
      return await (await this.#connection(address, database)).callAll(commands);
    } catch (error) {
      if (!(error instanceof NoDatabaseError)) throw error;
      return commands.map(() => new Refusal(error.message));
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
      const expected = this.topology.primaries.find((primary) => primary.address === address);
      if (expected && !continues(historyOf(address, await connection.call(['INFO'])), expected))
        throw new TransientError(`${address} has restarted`);
      if (
        database !== 0 &&
        (await orNull(connection.call(['SELECT', database]), ({ code }) => code === 'ERR')) === null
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

/** A failover changes addresses, so shards are identified by their order. */
function layoutOf({ primaries, ranges }: Topology): string {
  const shardOf = (address: string): number =>
    primaries.findIndex((one) => one.address === address);
  return ranges.map(({ last, address }) => `${last}/${shardOf(address)}`).join();
}

function processesOf(primaries: readonly Primary[]): string {
  return primaries.map(({ address, runId }) => `${address}/${runId}`).join();
}

/** Connects to both sides for the duration of `work`. */
export async function withSides<T>(
  from: Endpoint,
  to: Endpoint,
  work: (sides: Sides) => Promise<T>,
): Promise<T> {
  const source = new Client('source', from, await discover(from, from.seeds));
  const target = new Client('target', to, await discover(to, to.seeds));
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

/** Repeats idempotent `work` through failovers and slot migrations of the clients that it uses. */
export function retrying<T>(used: Client | Sides, work: () => Promise<T>): Promise<T> {
  const isTransient = (error: unknown): boolean => error instanceof TransientError;
  return retry(isTransient, RETRY_PERIOD_MS, async (isRetry) => {
    if (isRetry) await (used instanceof Client ? used.refresh() : refreshBoth(used));
    return await work();
  });
}
