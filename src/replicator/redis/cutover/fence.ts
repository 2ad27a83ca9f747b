/**
 * Fences the source for a cutover: it raises `min-replicas-to-write`, so that every write fails with NOREPLICAS.
 * A node's previous settings are in the spool before they change, so a restarted replicator can restore them.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import { ReplyError } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import { FENCE_TOKEN_PREFIX, type RedisSourceConfig } from '#protocol/replicator/config.ts';
import { Spool } from '#replicator/spool/spool.ts';
import type { SourceFence } from '#replicator/target/source.ts';
import { withNode } from '#replicator/redis/endpoint.ts';

const MIN_REPLICAS = 'min-replicas-to-write';
/** A value of 0 disables the other setting. */
const MAX_LAG = 'min-replicas-max-lag';
const UNREACHABLE_REPLICAS = '1000000';
const SHOWN_NODES = 8;

type Settings = Readonly<Record<string, string>>;
/** The previous values of the changed settings, by node address. */
type Originals = Readonly<Record<string, Settings>>;

export class Fence implements SourceFence {
  readonly #config: RedisSourceConfig;
  readonly #clusterId: string;
  #originals: Originals = {};
  #unfencedReplicas: readonly string[] = [];
  #lastOperation: Promise<unknown> = Promise.resolve();
  #lastStore: Promise<unknown> = Promise.resolve();
  #setting: { readonly primaries: string; readonly result: Promise<void> } | null = null;

  constructor(config: RedisSourceConfig, clusterId: string) {
    this.#config = config;
    this.#clusterId = clusterId;
    // Loads the fence of an earlier process. After a failure, the next operation loads it.
    this.#serialize(() => Promise.resolve()).catch(() => undefined);
  }

  get undo(): string {
    const groups = Map.groupBy(Object.keys(this.#originals), (address) =>
      Object.entries(this.#originals[address]).flat().join(' '),
    );
    const steps = [...groups].map(
      ([words, nodes]) => `run "CONFIG SET ${words}" on ${list(nodes)}`,
    );
    if (steps.length > 0 && this.#unfencedReplicas.length > 0)
      steps.push(`these replicas could not be fenced: ${list(this.#unfencedReplicas)}`);
    return steps.join('; ');
  }

  async accepts(token: string): Promise<boolean> {
    const key = await readFile(this.#config.spool.keyFile, 'utf8');
    const expected = createHash('sha256').update(`${FENCE_TOKEN_PREFIX}${key}`).digest();
    const given = Buffer.from(token, 'hex');
    return given.length === expected.length && timingSafeEqual(given, expected);
  }

  /**
   * Fences the primaries, and their replicas in case of a failover. If a primary refuses, it removes the fence and
   * rejects with the ReplyError. A repeated call joins the running one, because a queue of slow calls would delay
   * every result beyond the time limit of its check.
   */
  set(primaries: readonly string[]): Promise<void> {
    if (this.#setting?.primaries === primaries.join()) return this.#setting.result;
    const result = this.#set(primaries).finally(() => {
      if (this.#setting?.result === result) this.#setting = null;
    });
    this.#setting = { primaries: primaries.join(), result };
    return result;
  }

  #set(primaries: readonly string[]): Promise<void> {
    return this.#serialize(async (spool) => {
      const replicas: string[] = [];
      const failed = await this.#onEach(primaries, async (connection, address) => {
        await this.#setOn(connection, address, spool);
        replicas.push(...(await replicasOf(connection)));
      });
      const errors = [...failed.values()];
      const refusal = errors.find((error) => error instanceof ReplyError);
      if (refusal !== undefined) await this.#remove(spool);
      if (errors.length > 0) throw refusal ?? errors[0];
      // An unreachable replica delays only the first check, and the report names it.
      const skipped = replicas.filter((address) => this.#unfencedReplicas.includes(address));
      const unfenced = await this.#onEach(
        replicas.filter((address) => !skipped.includes(address)),
        (connection, address) => this.#setOn(connection, address, spool),
      );
      this.#unfencedReplicas = [...skipped, ...unfenced.keys()].sort();
    });
  }

  remove(): Promise<void> {
    this.#setting = null;
    return this.#serialize((spool) => this.#remove(spool));
  }

  async #setOn(connection: Connection, address: string, spool: Spool): Promise<void> {
    const current = await settingsOf(connection);
    const wanted = {
      [MIN_REPLICAS]: UNREACHABLE_REPLICAS,
      ...(current[MAX_LAG] === '0' && { [MAX_LAG]: '10' }),
    };
    const changes = Object.entries(wanted);
    const isNew = !(address in this.#originals);
    if (isNew) {
      const original = Object.fromEntries(changes.map(([name]) => [name, current[name]]));
      await this.#store(spool, (all) => ({ ...all, [address]: original }));
    }
    if (changes.every(([name, value]) => current[name] === value)) return;
    try {
      await connection.call(['CONFIG', 'SET', ...changes.flat()]);
    } catch (error) {
      if (isNew && error instanceof ReplyError)
        await this.#keep(spool, (other) => other !== address);
      throw error;
    }
  }

  /** Keeps the record of a node that cannot be restored, so that the status reports it and a later call retries. */
  async #remove(spool: Spool): Promise<void> {
    this.#unfencedReplicas = [];
    const addresses = Object.keys(this.#originals);
    const failed = await this.#onEach(addresses, async (connection, address) => {
      // An administrator or a restart may have changed the setting since.
      if ((await settingsOf(connection))[MIN_REPLICAS] !== UNREACHABLE_REPLICAS) return;
      await connection.call(['CONFIG', 'SET', ...Object.entries(this.#originals[address]).flat()]);
    });
    if (failed.size < addresses.length) await this.#keep(spool, (address) => failed.has(address));
  }

  /** Uses all nodes at once, so that the time does not grow with their number. Returns the errors by address. */
  async #onEach(
    addresses: readonly string[],
    use: (connection: Connection, address: string) => Promise<void>,
  ): Promise<Map<string, Error>> {
    const errors = new Map<string, Error>();
    const uses = addresses.map((address) =>
      withNode(this.#config, address, (connection) => use(connection, address)).catch(
        (error: Error) => errors.set(address, error),
      ),
    );
    await Promise.all(uses);
    return errors;
  }

  #keep(spool: Spool, isKept: (address: string) => boolean): Promise<void> {
    return this.#store(spool, (all) =>
      Object.fromEntries(Object.entries(all).filter(([address]) => isKept(address))),
    );
  }

  /** Stores one change at a time, so that none overwrites another. */
  #store(spool: Spool, change: (all: Originals) => Originals): Promise<void> {
    const write = async (): Promise<void> => {
      const originals = change(this.#originals);
      await spool.writeMetadata('fence', originals);
      this.#originals = originals;
    };
    const result = this.#lastStore.then(write);
    this.#lastStore = result.catch(() => undefined);
    return result;
  }

  #serialize(operation: (spool: Spool) => Promise<void>): Promise<void> {
    const result = this.#lastOperation.then(async () => {
      const spool = await Spool.open(this.#config.spool, this.#clusterId);
      this.#originals = (await spool.readMetadata<Originals>('fence')) ?? {};
      return await operation(spool);
    });
    this.#lastOperation = result.catch(() => undefined);
    return result;
  }
}

async function settingsOf(connection: Connection): Promise<Settings> {
  return recordOf(await connection.call<string[]>(['CONFIG', 'GET', MIN_REPLICAS, MAX_LAG]));
}

/** Omits replicators, which announce no port. */
async function replicasOf(connection: Connection): Promise<string[]> {
  const rows = new Info(await connection.call(['INFO', 'replication'])).rows('slave');
  return rows.filter(({ port }) => port !== '0').map(({ ip, port }) => `${ip}:${port}`);
}

function list(nodes: readonly string[]): string {
  const more = nodes.length > SHOWN_NODES ? ` and ${nodes.length - SHOWN_NODES} more nodes` : '';
  return nodes.slice(0, SHOWN_NODES).join(', ') + more;
}
