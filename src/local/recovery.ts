/**
 * Shards of a local cluster that lost their majority: says what a person can do, and carries out the order, which
 * lies in a file, so that it can be given while the cluster runs and before it is started again.
 */
import { rmSync } from 'node:fs';
import { andMore } from '#api/truncated-list.ts';
import type { NodeClient } from '#admin-client/client.ts';
import { isRefusedForGood, NodeClientError } from '#admin-client/errors.ts';
import { describeRemainder, planRecovery, remainderOf } from '#operator/topology/recovery.ts';
import type { ShardView } from '#operator/topology/shard.ts';
import { type ClusterFiles, clusterFiles, readText, writeFile } from './files.ts';
import { hasDisk } from './processes.ts';

/** So long members may take to come back before a loss is told. */
const TOLD_AFTER_MS = 10_000;

/**
 * Has whoever runs the cluster, now or next, go on with who is left of a shard. False: there is no such cluster.
 * @param argument as in `planRecovery`
 */
export function orderRecovery(directory: string, cluster: string, argument: string): boolean {
  const files = clusterFiles(directory, cluster);
  if (readText(files.state) === null) return false;
  writeFile(files.recovery, argument);
  return true;
}

/** What can be done for a shard without a majority, behind its name; null when it has one. */
export function describeLoss(
  cluster: string,
  files: ClusterFiles,
  shard: ShardView,
): string | null {
  const remainder = remainderOf(shard);
  if (remainder === null) return null;
  // Recovery would discard writes that these members still have.
  const returning = shard.members
    .filter(
      ({ status }) =>
        status === null || (status.formed && !status.damage && status.voters.length === 0),
    )
    .map(({ name }) => name)
    .filter((name) => hasDisk(files, name));
  if (returning.length > 0) {
    return (
      `has no majority while it waits for ${andMore(returning)}, whose data is still there. A member that is stuck is ` +
      `restarted automatically. If one does not come back, see ${files.member(returning[0]).log}`
    );
  }
  return describeRemainder(
    remainder,
    shard.name,
    (order) => `holdfast recover ${cluster} ${order}`,
  );
}

export interface RecoveryOptions {
  readonly cluster: string;
  readonly files: ClusterFiles;
  readonly client: (member: string) => NodeClient;
  readonly tell: (message: string) => void;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  /** By shard: since when it has no majority, and what was last reported about that. */
  readonly #lost = new Map<string, { readonly sinceMs: number; readonly reported: string }>();

  constructor(options: RecoveryOptions) {
    this.#options = options;
  }

  /** @param before who owned what at an earlier look */
  async advance(
    shards: readonly ShardView[],
    before: readonly { readonly name: string; readonly slots: readonly string[] }[],
  ): Promise<void> {
    const { files, tell } = this.#options;
    for (const shard of shards) this.#watch(shard);
    const argument = readText(files.recovery)?.trim();
    if (argument === undefined) return;
    const plan = planRecovery(argument, shards, before);
    if ('waitsFor' in plan) return;
    let refused = 'refused' in plan ? plan.refused : '';
    if ('member' in plan) {
      try {
        await this.#options.client(plan.member).recover({ ...plan.request, orderedMs: Date.now() });
        tell(`${plan.member} goes on alone, and others will join it`);
      } catch (error) {
        // whoever did not answer is asked again
        if (!(error instanceof NodeClientError)) throw error;
        if (!isRefusedForGood(error)) return;
        refused = error.message;
      }
    }
    rmSync(files.recovery, { force: true });
    if (refused !== '') tell(`the order to go on with ${argument} is refused: ${refused}`);
  }

  #watch(shard: ShardView): void {
    const { cluster, files, tell } = this.#options;
    const { name } = shard;
    const why = describeLoss(cluster, files, shard);
    if (why === null) {
      this.#lost.delete(name);
      return;
    }
    const loss = this.#lost.get(name) ?? { sinceMs: performance.now(), reported: '' };
    this.#lost.set(name, loss);
    if (performance.now() - loss.sinceMs <= TOLD_AFTER_MS || why === loss.reported) return;
    // The advice changes if a disk turns out to be lost. It is repeated no faster than it was first given.
    this.#lost.set(name, { sinceMs: performance.now(), reported: why });
    tell(`shard ${name} ${why}`);
  }
}
