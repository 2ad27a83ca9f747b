/**
 * Tracks a change to a cluster's spec from the patch until it is fully applied. It waits only for stable states,
 * because a transient one such as `Reconciling` can appear and disappear between two polls.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { eventually } from '#base/testing/eventually.ts';
import type { Namespace } from './cluster.ts';

export class Change {
  readonly #namespace: Namespace;
  readonly #cluster: string;
  readonly #what: string;
  readonly #startedMs = performance.now();

  /** Tracks a spec change that the caller has just made. */
  constructor(namespace: Namespace, cluster: string, what: string) {
    this.#namespace = namespace;
    this.#cluster = cluster;
    this.#what = what;
  }

  static async begin(namespace: Namespace, cluster: string, spec: object): Promise<Change> {
    const patch = JSON.stringify({ spec });
    await namespace.kubectl('patch', 'memorycluster', cluster, '--type=merge', '-p', patch);
    return new Change(namespace, cluster, JSON.stringify(spec));
  }

  /** Resolves when the operator has observed the change. The change may already be complete. */
  async observed(): Promise<void> {
    await eventually(`${this.#what} is observed`, 120_000, () => this.#status());
  }

  async isApplied(): Promise<boolean> {
    const status = await this.#status();
    return status !== undefined && isAtRest(status);
  }

  /** Resolves when the change is applied and every shard is available. */
  async applied(): Promise<MemoryClusterStatus> {
    const found = await eventually(`${this.#what} is applied`, 480_000, async () => {
      const status = await this.#status();
      if (status === undefined || isAtRest(status)) return status;
      const { shards, pendingUpdates } = status;
      const conditions = status.conditions.map(({ reason, message }) => `${reason}: ${message}`);
      throw new Error(JSON.stringify({ pendingUpdates, conditions, shards }));
    }).catch(async (error: Error) => {
      const pods = await this.#namespace.kubectl('get', 'pods', '--no-headers');
      throw new Error(`${pods}${error.message}`, { cause: error });
    });
    const tookMs = Math.round(performance.now() - this.#startedMs);
    console.log(`e2e: ${this.#what} is applied after ${tookMs} ms`);
    return found;
  }

  /** Returns the status, or undefined if it still describes an earlier generation of the spec. */
  async #status(): Promise<MemoryClusterStatus | undefined> {
    const { metadata, status } = await this.#namespace.cluster(this.#cluster);
    return status.observedGeneration === metadata.generation ? status : undefined;
  }
}

/** Patches the spec and resolves when the change is applied. */
export async function change(
  namespace: Namespace,
  cluster: string,
  spec: object,
): Promise<MemoryClusterStatus> {
  return (await Change.begin(namespace, cluster, spec)).applied();
}

function isAtRest({ conditions, shards, pendingUpdates }: MemoryClusterStatus): boolean {
  return (
    conditions.some(({ type, status }) => type === 'Accepted' && status === 'True') &&
    !conditions.some(({ type }) => type === 'Reconciling' || type === 'Stalled') &&
    shards.every(({ state }) => state === 'available') &&
    pendingUpdates === undefined
  );
}
