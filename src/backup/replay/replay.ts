/**
 * Builds an ordinary backup from a log archive, one shard at a time. The manifest is written last, so a replay that
 * fails leaves no backup. See docs/internals/replay.md.
 */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { PlanReport, ReplayTask } from '#protocol/backup/archive-tasks.ts';
import { type Manifest, slotCoverageError } from '#protocol/backup/manifest.ts';
import { manifestName, partName } from '#protocol/backup/names.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { sumStatistics } from '#backup/job/manifest-statistics.ts';
import { Progress, type Reporter } from '#backup/job/progress.ts';
import { completeBackup, findManifest, sweep } from '#backup/job/stored-backups.ts';
import { keyFieldsOf, type Store, StoreError } from '#backup/store/store.ts';
import { invariant } from '#base/invariant.ts';
import { clusterIdsOf } from './open-archives.ts';
import { type BuiltPart, PartBuilder } from './part-builder.ts';
import { type Plan, planReplay, planReport } from './plan.ts';
import { ReplayMemory } from './replay-memory.ts';

/** Reports the plan and then the manifest, even if another run of the same task wrote it. */
export async function replay(
  task: ReplayTask,
  source: Store,
  store: Store,
  emit: Reporter,
): Promise<void> {
  for (const clusterId of await clusterIdsOf(source, task)) {
    const object = manifestName(task.cluster, clusterId, task.backup);
    const manifest = await findManifest(store, object);
    if (manifest === null) continue;
    emit(recordedPlan(task, store, manifest));
    emit({ type: 'backup', object, manifest });
    return;
  }
  const plan = await planReplay(source, task, task.target);
  emit(planReport(plan));
  const object = manifestName(task.cluster, plan.archive.clusterId, task.backup);
  await checkWritable(store, object);
  const built = await buildParts(task, plan, store, object, emit);
  const manifest = await completeBackup(store, object, manifestOf(task, plan, built, store));
  // An overlapping run may have finished first, with another meaning of `latest`.
  const recorded = recordedPlan(task, store, manifest);
  if (!isDeepStrictEqual(recorded, planReport(plan))) emit(recorded);
  emit({ type: 'backup', object, manifest });
  // A failed cleanup of other runs' leftovers must not fail this backup.
  await sweep(store, object, Date.now()).catch(() => undefined);
}

/** Fails before the first shard is replayed, which can take hours. */
async function checkWritable(store: Store, object: string): Promise<void> {
  const probe = partName(object, randomBytes(6).toString('hex'), '0000');
  try {
    await store.create(probe, 0, Readable.from([]));
  } catch (error) {
    if (!(error instanceof StoreError && error.code === 'Denied')) throw error;
    const fault = `a replay stores its result as a backup, but ${store.location} is not writable`;
    throw new BackupJobError('NotWritable', `${fault} (${error.message})`);
  }
  // The name is that of a part, so the sweep deletes an object that remains.
  await store.remove([probe]).catch(() => undefined);
}

async function buildParts(
  task: ReplayTask,
  plan: Plan,
  store: Store,
  object: string,
  emit: Reporter,
): Promise<BuiltPart[]> {
  const memory = new ReplayMemory(task);
  const progress = new Progress(emit);
  const built: BuiltPart[] = [];
  try {
    const builders = plan.shards.map((shard) => new PartBuilder(plan, shard, memory, progress));
    for (const builder of builders) await builder.measure();
    progress.done(0);
    for (const [at, builder] of builders.entries()) {
      if (at > 0) memory.release();
      // Each part has its own folder, because two shards may have the same name.
      const name = partName(object, randomBytes(6).toString('hex'), plan.shards[at].log.name);
      built.push(await builder.build(store, name));
    }
    return built;
  } catch (error) {
    await store.remove(built.map(({ part }) => part.object)).catch(() => undefined);
    throw error;
  } finally {
    memory.close();
  }
}

function manifestOf(
  task: ReplayTask,
  plan: Plan,
  built: readonly BuiltPart[],
  store: Store,
): Manifest {
  const parts = built.map(({ part }) => part);
  invariant(slotCoverageError(parts) === '', 'a replay supplies every slot exactly once');
  const { backup: base, cluster } = plan.base.manifest;
  return {
    version: 1,
    backup: task.backup,
    source: 'manual',
    // The cluster may have been converted to cluster mode after the base backup.
    cluster: { ...cluster, clusterMode: cluster.clusterMode || parts.length > 1 },
    startedAt: new Date(plan.timeMs).toISOString(),
    completedAt: new Date().toISOString(),
    ...keyFieldsOf(store),
    parts,
    ...sumStatistics(built.map(({ statistics }) => statistics)),
    recovery: { target: task.target, base, cuts: plan.cuts },
  };
}

/** Returns the plan that a backup was built from. Throws `Exists` if the backup is not a result of this task. */
function recordedPlan(
  { target, backup }: ReplayTask,
  store: Store,
  manifest: Manifest,
): PlanReport {
  const { recovery, cluster, startedAt } = manifest;
  if (recovery === undefined || !isDeepStrictEqual(recovery.target, target)) {
    const fault = `backup ${backup} in ${store.location} already exists with another time or source`;
    throw new StoreError('Exists', `${fault}: delete it or choose another name`);
  }
  const { base, cuts } = recovery;
  const { clusterId, namespace } = cluster;
  return { type: 'plan', clusterId, namespace, timeMs: Date.parse(startedAt), base, cuts };
}
