/**
 * Handles local shards that lost their majority: reports the administrator's options and carries out a recovery
 * request. The request is stored in a file, so it can be made while the cluster is running or stopped.
 */
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { shellWord } from '#base/shell-word.ts';
import { sendAction } from '#control/shards/send.ts';
import { describeRemainder, planRecovery, remainderOf } from '#control/topology/recovery.ts';
import type { PastOwnership } from '#control/topology/resharding.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { type ClusterFiles, clusterFiles, readText, writeFile } from './files.ts';

/** How long members may take to return before a lost majority is reported. */
const REPORT_AFTER_MS = 10_000;

/**
 * Requests that a shard continue with its surviving member. The process that runs the cluster, now or next, carries it
 * out. Returns false if the cluster does not exist.
 * @param argument as in `planRecovery`
 */
export function requestRecovery(directory: string, cluster: string, argument: string): boolean {
  const files = clusterFiles(directory, cluster);
  if (readText(files.state) === null) return false;
  writeFile(files.recovery, argument);
  return true;
}

/** Returns the members that have a log but have not reported its contents yet. An emptied member has only an identity. */
function returningMembers(files: ClusterFiles, shard: ShardView): string[] {
  return shard.members
    .filter(
      ({ status }) =>
        status === null || (status.formed && !status.damage && status.voters.length === 0),
    )
    .map(({ name }) => name)
    .filter((name) => existsSync(join(files.member(name).data, 'log')));
}

/** True if the shard will have a majority once its returning members have opened their data. */
export function expectsMajority(files: ClusterFiles, shard: ShardView): boolean {
  const returning = returningMembers(files, shard).length;
  const remainder = remainderOf(shard);
  if (remainder === null) return returning > 0;
  const { survivors, voters } = remainder;
  // Until a member has opened its log, `voters` is the count in the bootstrap record, which may be outdated.
  return survivors.length + returning > (survivors.length > 0 ? voters : shard.present.length) / 2;
}

/**
 * Describes the options for a shard without a majority, as text that follows its name. Returns null if it has a
 * majority.
 */
export function describeLoss(
  cluster: string,
  files: ClusterFiles,
  shard: ShardView,
): string | null {
  const remainder = remainderOf(shard);
  if (remainder === null) return null;
  // Recovery would discard writes that these members still have.
  const returning = returningMembers(files, shard);
  if (returning.length > 0) {
    return (
      `has no majority while it waits for ${truncatedList(returning)}, whose data is still there. A member that is stuck is ` +
      `restarted automatically. If one does not come back, see ${files.member(returning[0]).log}`
    );
  }
  return describeRemainder(
    remainder,
    shard.name,
    (survivor) =>
      `holdfast recover ${cluster} ${survivor} --data ${shellWord(dirname(files.root))}`,
  );
}

export interface RecoveryOptions {
  readonly cluster: string;
  readonly files: ClusterFiles;
  readonly client: (member: string) => NodeClient;
  readonly report: (message: string) => void;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  readonly #startedMs = performance.now();
  /** For each shard without a majority: when the wait started, and the last reported message. */
  readonly #lost = new Map<string, { readonly sinceMs: number; readonly reported: string }>();

  constructor(options: RecoveryOptions) {
    this.#options = options;
  }

  async advance(shards: readonly ShardView[], past: PastOwnership): Promise<void> {
    const { files, report } = this.#options;
    for (const shard of shards) this.#watch(shard);
    const argument = readText(files.recovery)?.trim();
    if (argument === undefined) return;
    if (this.#waitsForMembers(argument, shards)) return;
    const plan = planRecovery(argument, shards, past);
    if ('waitsFor' in plan) return;
    let refused = 'refused' in plan ? plan.refused : '';
    if ('member' in plan) {
      try {
        const action = { type: 'recover', ...plan, command: null } as const;
        refused = (await sendAction(this.#options.client(plan.member), action)).refusal;
      } catch (error) {
        // If the member did not respond, the next reconcile retries.
        if (error instanceof NodeClientError) return;
        throw error;
      }
      if (refused === '')
        report(`${plan.member} continues alone, and the other members will rejoin it`);
    }
    rmSync(files.recovery, { force: true });
    if (refused !== '') report(`the recovery request ${argument} is refused: ${refused}`);
  }

  /**
   * A request can be made while the cluster is stopped. It waits for the member that it names, and for a limited time
   * for other members with a disk, because they may restore the majority without any loss.
   */
  #waitsForMembers(argument: string, shards: readonly ShardView[]): boolean {
    const [shardName, survivor] = argument.split(/[/:]/);
    const shard = shards.find(({ name }) => name === shardName);
    const returning = shard === undefined ? [] : returningMembers(this.#options.files, shard);
    if (returning.includes(survivor)) return true;
    return returning.length > 0 && performance.now() - this.#startedMs < REPORT_AFTER_MS;
  }

  #watch(shard: ShardView): void {
    const { cluster, files, report } = this.#options;
    const { name } = shard;
    const why = describeLoss(cluster, files, shard);
    if (why === null) {
      this.#lost.delete(name);
      return;
    }
    const loss = this.#lost.get(name) ?? { sinceMs: performance.now(), reported: '' };
    this.#lost.set(name, loss);
    if (performance.now() - loss.sinceMs <= REPORT_AFTER_MS || why === loss.reported) return;
    // The advice changes if a disk turns out to be lost. It is repeated no faster than it was first given.
    this.#lost.set(name, { sinceMs: performance.now(), reported: why });
    report(`shard ${name} ${why}`);
  }
}
