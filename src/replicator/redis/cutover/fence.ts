/** Fences all nodes of the source for a cutover, and keeps their records in the spool. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Connection } from '#clients/redis/connection.ts';
import { ReplyError } from '#clients/redis/errors.ts';
import { FENCE_TOKEN_PREFIX, type RedisSourceConfig } from '#protocol/replicator/config.ts';
import { Sequence } from '#service/concurrency/concurrency.ts';
import { Spool } from '#replicator/spool/spool.ts';
import type { SourceFence } from '#replicator/target/source.ts';
import { withNode } from '#replicator/redis/endpoint.ts';
import { failoverCandidates, REPORTED_DOWN } from './candidates.ts';
import {
  type FencedNode,
  fenceNode,
  MIN_REPLICAS,
  type NodeState,
  stateOf,
  undoCommands,
  unfenceNode,
} from './node-fence.ts';

const SHOWN_NODES = 8;
const VIEW_TIMEOUT_MS = 5000;
const REPAIR_OR_REMOVE =
  'repair it, or stop it permanently and run CLUSTER FORGET on every node or SENTINEL RESET on every Sentinel';

/** The state of the source rules out a safe fence. */
export class FenceRefusal extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

type UseNode = (connection: Connection, address: string) => Promise<void>;

/** By address. */
type FencedNodes = Readonly<Record<string, FencedNode>>;

export class Fence implements SourceFence {
  readonly #config: RedisSourceConfig;
  readonly #clusterId: string;
  readonly #operations = new Sequence();
  readonly #stores = new Sequence();
  #nodes: FencedNodes = {};
  #pendingSets = 0;
  #isRemoved = false;
  #setting: { readonly key: string; readonly result: Promise<void> } | null = null;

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
      undoCommands(this.#nodes[address]),
    );
    if (groups.size === 0)
      return this.#pendingSets > 0 ? `restore ${MIN_REPLICAS} on each node` : '';
    return [...groups].map(([commands, nodes]) => `run ${commands} on ${list(nodes)}`).join('; ');
  }

  async accepts(token: string): Promise<boolean> {
    const key = await readFile(this.#config.spool.keyFile, 'utf8');
    const expected = createHash('sha256').update(`${FENCE_TOKEN_PREFIX}${key}`).digest();
    const given = Buffer.from(token, 'hex');
    return given.length === expected.length && timingSafeEqual(given, expected);
  }

  /**
   * Fences all known replicas and then the primaries, so that a faulty replica interrupts no writes. If a primary
   * refuses, it removes the fence and rejects with the ReplyError. A repeated call joins the running one, because a
   * queue of slow calls would delay every result beyond the time limit of its check.
   *
   * @param contact the address of a Sentinel or of any node
   */
  set(primaries: readonly string[], contact: string): Promise<void> {
    const key = primaries.join();
    if (this.#setting?.key === key) return this.#setting.result;
    this.#isRemoved = false;
    this.#pendingSets++;
    const result = this.#serialize(async (spool) => {
      const states = new Map<string, NodeState>();
      await this.#onPrimaries(spool, primaries, async (connection, address) => {
        states.set(address, await stateOf(connection));
      });
      await this.#setOnReplicas(spool, states, contact);
      await this.#onPrimaries(spool, primaries, (connection, address) =>
        this.#setOn(connection, address, spool),
      );
    }).finally(() => {
      this.#pendingSets--;
      if (this.#setting?.result === result) this.#setting = null;
    });
    this.#setting = { key, result };
    return result;
  }

  remove(): Promise<void> {
    this.#setting = null;
    this.#isRemoved = true;
    return this.#serialize((spool) => this.#remove(spool));
  }

  async #setOnReplicas(
    spool: Spool,
    primaries: ReadonlyMap<string, NodeState>,
    contact: string,
  ): Promise<void> {
    const { candidates: listed, missingViews } = await failoverCandidates(
      this.#config,
      contact,
      VIEW_TIMEOUT_MS,
    );
    if (missingViews.size > 0) {
      const [[address, reason]] = missingViews;
      const isReplica = listed.some((node) => node.address === address);
      throw isReplica ? unfencedReplica(address, reason) : missingView(address, reason);
    }
    const states = [...primaries.values()];
    const candidates = [
      ...listed.filter(({ address }) => !primaries.has(address)),
      ...states.flatMap(({ replicas }) => replicas.map((address) => ({ address, isDown: false }))),
    ];
    // The address of a failed node may belong to another server by now.
    const tried = new Set(candidates.flatMap(({ address, isDown }) => (isDown ? [] : address)));
    const errors = await this.#onEach([...tried], async (connection, address) => {
      // A primary may be listed under a second address.
      const { runId } = await stateOf(connection);
      if (runId !== '' && states.some((state) => state.runId === runId)) return;
      await this.#setOn(connection, address, spool);
      // A cluster may have primaries without slots.
      if (this.#config.sentinel === null) return;
      if ((await stateOf(connection)).isPrimary) throw secondPrimary(address);
    });
    for (const error of errors.values()) if (error instanceof FenceRefusal) throw error;
    const unfenced = [...new Set(candidates.map(({ address }) => address))]
      .filter((address) => !tried.has(address) || errors.has(address))
      .sort();
    if (unfenced.length > 0)
      throw unfencedReplica(unfenced[0], errors.get(unfenced[0])?.message ?? REPORTED_DOWN);
  }

  #setOn(connection: Connection, address: string, spool: Spool): Promise<void> {
    const all = (): FencedNode[] => Object.values(this.#nodes);
    return fenceNode(connection, this.#nodes[address], all, (node) =>
      this.#put(spool, address, node),
    );
  }

  async #remove(spool: Spool): Promise<void> {
    await this.#onEach(Object.keys(this.#nodes), (connection, address) =>
      unfenceNode(connection, this.#nodes[address], (node) => this.#put(spool, address, node)),
    );
  }

  async #onPrimaries(spool: Spool, primaries: readonly string[], use: UseNode): Promise<void> {
    const errors = [...(await this.#onEach(primaries, use)).values()];
    const refusal = errors.find((error) => error instanceof ReplyError);
    if (refusal !== undefined) await this.#remove(spool);
    if (errors.length > 0) throw refusal ?? errors[0];
  }

  /** Uses all nodes at once, so that the time does not grow with their number. Returns the errors by address. */
  async #onEach(addresses: readonly string[], use: UseNode): Promise<Map<string, Error>> {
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

function secondPrimary(address: string): FenceRefusal {
  return new FenceRefusal(
    'SourceFailingOver',
    `${address} is a second primary of the source, and the cluster lacks its latest writes; wait until Sentinel has finished the failover, which discards the writes of one primary`,
  );
}

function unfencedReplica(address: string, reason: string): FenceRefusal {
  return new FenceRefusal(
    'FenceIncomplete',
    `replica ${address} cannot be fenced: ${REPAIR_OR_REMOVE} (${reason})`,
  );
}

function missingView(address: string, reason: string): FenceRefusal {
  return new FenceRefusal(
    'FenceIncomplete',
    `${address} did not list the replicas, so some may stay writable: ${REPAIR_OR_REMOVE} (${reason})`,
  );
}

function list(nodes: readonly string[]): string {
  const more = nodes.length > SHOWN_NODES ? ` and ${nodes.length - SHOWN_NODES} more nodes` : '';
  return nodes.slice(0, SHOWN_NODES).join(', ') + more;
}
