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
import { Sequence } from '#service/concurrency/concurrency.ts';
import { Spool } from '#replicator/spool/spool.ts';
import type { SourceFence } from '#replicator/target/source.ts';
import { withNode } from '#replicator/redis/endpoint.ts';
import { failoverCandidates } from './candidates.ts';

const MIN_REPLICAS = 'min-replicas-to-write';
/** A value of 0 disables the other setting. */
const MAX_LAG = 'min-replicas-max-lag';
const UNREACHABLE_REPLICAS = '1000000';
const SHOWN_NODES = 8;
const LIST_FORBIDDEN =
  'replicas that are down are unknown, because the Sentinel user lacks +sentinel|master +sentinel|replicas';
/** The maximum segment lifetime of TCP. A command without a reply may still reach its node for this long. */
const IN_TRANSIT_MS = 120_000;

type Settings = Readonly<Record<string, string>>;

interface FencedNode {
  /** Identifies a node that has several addresses, such as a hostname and an IP address. */
  readonly runId: string;
  /** The previous values of the changed settings. */
  readonly original: Settings;
  /** Until this Unix time, an unanswered CONFIG SET may still take effect. */
  readonly uncertainUntilMs: number;
}

/** By address. */
type FencedNodes = Readonly<Record<string, FencedNode>>;

export class Fence implements SourceFence {
  readonly #config: RedisSourceConfig;
  readonly #clusterId: string;
  readonly #operations = new Sequence();
  readonly #stores = new Sequence();
  #nodes: FencedNodes = {};
  #unfencedReplicas: readonly string[] = [];
  #isListForbidden = false;
  #pendingSets = 0;
  #isRemoved = false;
  #setting: { readonly primaries: string; readonly result: Promise<void> } | null = null;

  constructor(config: RedisSourceConfig, clusterId: string) {
    this.#config = config;
    this.#clusterId = clusterId;
    // Loads the fence of an earlier process. After a failure, the next operation loads it.
    this.#serialize(() => Promise.resolve()).catch(() => undefined);
  }

  /** False after a removal, even if some nodes could not be restored. */
  get isSet(): boolean {
    return !this.#isRemoved && this.undo !== '';
  }

  get undo(): string {
    const groups = Map.groupBy(Object.keys(this.#nodes), (address) =>
      Object.entries(this.#nodes[address].original).flat().join(' '),
    );
    if (groups.size === 0)
      return this.#pendingSets > 0 ? `restore ${MIN_REPLICAS} on each node` : '';
    const steps = [...groups].map(
      ([words, nodes]) => `run "CONFIG SET ${words}" on ${list(nodes)}`,
    );
    if (this.gaps !== '') steps.push(this.gaps);
    return steps.join('; ');
  }

  /** Names the replicas that would accept writes after a failover; '' if there are none. */
  get gaps(): string {
    if (this.#unfencedReplicas.length === 0) return this.#isListForbidden ? LIST_FORBIDDEN : '';
    return `these replicas could not be fenced: ${list(this.#unfencedReplicas)}`;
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
   *
   * @param contact the address of a Sentinel or of any node
   */
  set(primaries: readonly string[], contact: string): Promise<void> {
    if (this.#setting?.primaries === primaries.join()) return this.#setting.result;
    this.#isRemoved = false;
    this.#pendingSets++;
    const result = this.#set(primaries, contact).finally(() => {
      this.#pendingSets--;
      if (this.#setting?.result === result) this.#setting = null;
    });
    this.#setting = { primaries: primaries.join(), result };
    return result;
  }

  #set(primaries: readonly string[], contact: string): Promise<void> {
    return this.#serialize(async (spool) => {
      const listed = await failoverCandidates(this.#config, contact);
      this.#isListForbidden = listed === null;
      const candidates = (listed ?? []).filter(({ address }) => !primaries.includes(address));
      // The address of a failed node may belong to another server by now.
      const replicas = new Set(
        candidates.flatMap(({ address, isDown }) => (isDown ? [] : address)),
      );
      const failed = await this.#onEach(primaries, async (connection, address) => {
        await this.#setOn(connection, address, spool);
        for (const replica of await replicasOf(connection)) replicas.add(replica);
      });
      const errors = [...failed.values()];
      const refusal = errors.find((error) => error instanceof ReplyError);
      if (refusal !== undefined) await this.#remove(spool);
      if (errors.length > 0) throw refusal ?? errors[0];
      // An unreachable replica delays only the first check, and the report names it.
      const tried = [...replicas].filter((address) => !this.#unfencedReplicas.includes(address));
      const unfenced = await this.#onEach(tried, (connection, address) =>
        this.#setOn(connection, address, spool),
      );
      const all = new Set([...replicas, ...candidates.map(({ address }) => address)]);
      this.#unfencedReplicas = [...all]
        .filter((address) => !tried.includes(address) || unfenced.has(address))
        .sort();
    });
  }

  remove(): Promise<void> {
    this.#setting = null;
    this.#isRemoved = true;
    return this.#serialize((spool) => this.#remove(spool));
  }

  async #setOn(connection: Connection, address: string, spool: Spool): Promise<void> {
    const [current, runId] = await Promise.all([settingsOf(connection), runIdOf(connection)]);
    const changes = Object.entries({
      [MIN_REPLICAS]: UNREACHABLE_REPLICAS,
      ...(current[MAX_LAG] === '0' && { [MAX_LAG]: '10' }),
    });
    const before = address in this.#nodes ? this.#nodes[address] : undefined;
    const known = before ?? Object.values(this.#nodes).find((node) => node.runId === runId);
    const node: FencedNode = {
      runId: runId || address,
      original:
        known?.original ?? Object.fromEntries(changes.map(([name]) => [name, current[name]])),
      uncertainUntilMs: before?.uncertainUntilMs ?? 0,
    };
    if (changes.every(([name, value]) => current[name] === value)) {
      if (known === undefined) await this.#put(spool, address, node);
      return;
    }
    await this.#put(spool, address, { ...node, uncertainUntilMs: Date.now() + IN_TRANSIT_MS });
    try {
      await connection.call(['CONFIG', 'SET', ...changes.flat()]);
    } catch (error) {
      if (error instanceof ReplyError) await this.#put(spool, address, before);
      throw error;
    }
    await this.#put(spool, address, node);
  }

  /** Keeps the record of a node that is or may become fenced, for the status and for a later attempt. */
  async #remove(spool: Spool): Promise<void> {
    this.#unfencedReplicas = [];
    this.#isListForbidden = false;
    const startedMs = Date.now();
    await this.#onEach(Object.keys(this.#nodes), async (connection, address) => {
      const { original, uncertainUntilMs } = this.#nodes[address];
      // An administrator or a restart may have changed the setting since.
      if ((await settingsOf(connection))[MIN_REPLICAS] === UNREACHABLE_REPLICAS)
        await connection.call(['CONFIG', 'SET', ...Object.entries(original).flat()]);
      if (uncertainUntilMs <= startedMs) await this.#put(spool, address, undefined);
    });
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

  /** Stores or deletes the record of a node. Changes are stored one at a time, so that none overwrites another. */
  #put(spool: Spool, address: string, node: FencedNode | undefined): Promise<void> {
    return this.#stores.run(async () => {
      const { [address]: _replaced, ...others } = this.#nodes;
      const nodes = node === undefined ? others : { ...this.#nodes, [address]: node };
      await spool.writeMetadata('fence', nodes);
      this.#nodes = nodes;
    });
  }

  #serialize(operation: (spool: Spool) => Promise<void>): Promise<void> {
    return this.#operations.run(async () => {
      const spool = await Spool.open(this.#config.spool, this.#clusterId);
      this.#nodes = (await spool.readMetadata<FencedNodes>('fence')) ?? {};
      await operation(spool);
    });
  }
}

async function runIdOf(connection: Connection): Promise<string> {
  return new Info(await connection.call(['INFO', 'server'])).text('run_id');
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
