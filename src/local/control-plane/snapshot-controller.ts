/**
 * Reconciles one Snapshot: creates, copies, verifies, exports and removes its backup. Every job can be repeated, so an
 * interrupted one runs again at the next start. The operator's planners convert the results to the status.
 */
import { type BackupLocation, describeLocation, hasLocation } from '#api/backups.ts';
import { mergeConditions } from '#api/conditions/conditions.ts';
import type { SNAPSHOT_CONDITIONS } from '#api/conditions/snapshot.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import { LABELS } from '#api/names.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import type { Report, Task } from '#protocol/backup/task.ts';
import type { JobOptions, JobResult, OpenLocation } from '#local/backups/backup-job.ts';
import { archiveLocationOf, DEFAULT_BACKUPS } from '#local/backups/location.ts';
import { requiredEndOf, planStartMs } from '#control/snapshot/recovery-jobs.ts';
import { exportedCondition, verifiedCondition } from '#control/snapshot/backup-status.ts';
import { backUp } from '#control/snapshot/create.ts';
import { exportRdb } from '#control/snapshot/export.ts';
import {
  COMPLETE,
  type ConditionOf,
  type Intent,
  type ObservedSnapshot,
  type Step,
} from '#control/snapshot/step.ts';
import { verify } from '#control/snapshot/verify.ts';
import { recoveryPointOf } from '#control/topology/archive-status.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import type { ClusterController } from './cluster-controller.ts';
import { announce, type PlaneContext, runStoreJob } from './context.ts';
import { timestamp } from './file-store.ts';
import { originOf } from './restore.ts';

type Reason = ConditionOf<'Ready'>['reason'];

const CREATE_ATTEMPTS = 3;
const REMOVAL_RETRY_MS = 30_000;
/** Leaves space for the endings of a backup's file names. */
const MAX_NAME_LENGTH = 180;
/** The phase for each reason of the Ready condition. The other reasons mean `pending`. */
const PHASES: Partial<Record<Reason, SnapshotStatus['phase']>> = {
  Complete: 'available',
  Creating: 'creating',
  Retrying: 'creating',
  Failed: 'failed',
  Removing: 'deleting',
  RemovalFailed: 'deleting',
};

export interface SnapshotContext extends PlaneContext {
  /** Aborted when the control plane stops. */
  readonly signal: AbortSignal;
  readonly clusterNamed: (name: string) => ClusterController | undefined;
}

export class SnapshotController {
  readonly #context: SnapshotContext;
  #attempts = 0;
  #retryAtMs = 0;

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  /** Performs one step, which lasts as long as its backup job. */
  async reconcile(snapshot: Snapshot): Promise<void> {
    const { metadata, spec, status } = snapshot;
    if (metadata.deletionTimestamp !== undefined && !this.#isNeeded(snapshot)) {
      await this.#remove(snapshot);
    } else if (status?.manifest !== undefined && status.backups !== undefined) {
      this.#report(snapshot, await this.#maintain(snapshot, status.backups, status.manifest));
    } else if (status?.phase === 'failed') {
      this.#context.store.writeStatus(snapshot, {
        ...status,
        observedGeneration: metadata.generation,
      });
    } else {
      this.#report(
        snapshot,
        await (spec.copyOf === '' ? this.#create(snapshot) : this.#copy(snapshot)),
      );
    }
  }

  async #create(snapshot: Snapshot): Promise<Step> {
    const { clusterName } = snapshot.spec;
    const cluster = this.#context.store.find('MemoryCluster', clusterName);
    if (cluster === undefined) return notReady('Failed', `MemoryCluster ${clusterName} not found`);
    const target = recoveryTarget(snapshot.spec);
    if (target !== null) return await this.#replay(snapshot, cluster, target);
    const backups =
      [snapshot.spec.backups, cluster.spec.backups].find(hasLocation) ?? DEFAULT_BACKUPS;
    const step = await this.#context.clusterNamed(clusterName)?.backUp((access) =>
      this.#write(snapshot, backups, clusterName, (open) => ({
        ...access,
        ...open(backups),
        task: 'backup',
        backup: this.#backupName(snapshot),
        source: sourceOf(snapshot),
      })),
    );
    return (
      step ?? notReady('ClusterNotReady', `waiting for cluster ${clusterName} to become available`)
    );
  }

  /** Builds the backup from the cluster's log archive, which needs no running member. */
  async #replay(snapshot: Snapshot, cluster: MemoryCluster, target: RecoveryTarget): Promise<Step> {
    const { metadata, spec, status } = cluster;
    const archive = archiveLocationOf(spec);
    const backups = hasLocation(snapshot.spec.backups) ? snapshot.spec.backups : archive;
    if (status?.clusterId === undefined) {
      return notReady(
        'ClusterNotReady',
        `waiting for cluster ${metadata.name} to become available`,
      );
    }
    if (Date.now() < planStartMs(target, cluster, snapshot.metadata.creationTimestamp)) {
      return notReady('Creating', 'waiting for the latest writes to be archived');
    }
    const source = { cluster: metadata.name, clusterId: status.clusterId };
    return await this.#write(snapshot, backups, metadata.name, (open) => ({
      ...open(backups),
      ...source,
      ...requiredEndOf(target, cluster, snapshot.metadata.creationTimestamp),
      task: 'replay',
      from: open(archive, 'SOURCE_'),
      target,
      backup: this.#backupName(snapshot),
      memoryBytes: 0,
    }));
  }

  async #copy(snapshot: Snapshot): Promise<Step> {
    const { copyOf, backups } = snapshot.spec;
    const original = this.#context.store.find('Snapshot', copyOf);
    if (original === undefined) return notReady('SourceNotFound', `Snapshot ${copyOf} not found`);
    const { backups: from, manifest, phase, clusterName = '' } = original.status ?? {};
    if (phase === 'failed') return notReady('Failed', `Snapshot ${copyOf} has failed`);
    if (from === undefined || manifest === undefined) {
      return notReady('SourceNotReady', `Snapshot ${copyOf} is not complete yet`);
    }
    return await this.#write(snapshot, backups, clusterName, (open) => ({
      ...open(backups),
      task: 'copy',
      from: open(from, 'SOURCE_'),
      manifest,
      backup: this.#backupName(snapshot),
    }));
  }

  /** Runs the job that writes the backup. */
  async #write(
    snapshot: Snapshot,
    backups: BackupLocation,
    clusterName: string,
    build: (open: OpenLocation<BackupLocation>) => Task,
  ): Promise<Step> {
    const fields = {
      backups,
      clusterName,
      place: describeLocation(backups),
      startedAt: timestamp(),
    };
    const creating = notReady('Creating', 'the backup is being created');
    this.#report(snapshot, { ...creating, fields });
    const result = await this.#run('backup', build, (plan) => {
      this.#report(snapshot, { ...creating, fields: { recoveryPoint: recoveryPointOf(plan) } });
    });
    if (result.type === 'failed' && ++this.#attempts < CREATE_ATTEMPTS)
      return notReady('Retrying', result.message);
    return backUp(afterJob(snapshot, result), snapshot, timestamp());
  }

  /** Verifies or exports a complete backup, if that is due. */
  async #maintain(snapshot: Snapshot, backups: BackupLocation, manifest: string): Promise<Step> {
    if (snapshot.spec.verify && verifiedCondition(snapshot, true).reason === 'NotAsked') {
      const result = await this.#run('verified', (open) => ({
        ...open(backups),
        task: 'verify',
        manifest,
      }));
      return verify(afterJob(snapshot, result), snapshot, timestamp());
    }
    if (exportedCondition(snapshot, true).reason !== 'NotYet') return { ready: COMPLETE };
    const result = await this.#run('exported', (open) => ({
      ...open(backups),
      task: 'export',
      manifest,
      version: 10,
    }));
    return exportRdb(afterJob(snapshot, result), snapshot);
  }

  async #remove(snapshot: Snapshot): Promise<void> {
    const { backups, manifest } = snapshot.status ?? {};
    if (
      snapshot.spec.deletionPolicy === 'Delete' &&
      backups !== undefined &&
      manifest !== undefined
    ) {
      if (performance.now() < this.#retryAtMs) return;
      this.#report(snapshot, notReady('Removing', 'the backup is being removed'));
      const result = await this.#run('removed', (open) => ({
        ...open(backups),
        task: 'remove',
        manifest,
      }));
      if (result.type === 'failed') {
        this.#retryAtMs = performance.now() + REMOVAL_RETRY_MS;
        return this.#report(snapshot, notReady('RemovalFailed', result.message));
      }
    }
    this.#context.store.remove(snapshot);
  }

  /** True if a restore or a copy that was requested before the removal began still needs the backup. */
  #isNeeded({ metadata: { name }, status }: Snapshot): boolean {
    if (status?.phase === 'deleting') return false;
    const { store } = this.#context;
    const readers = [
      ...store.resources('MemoryCluster').filter((cluster) => originOf(cluster) === name),
      ...store
        .resources('Snapshot')
        .filter(
          ({ spec, metadata }) => spec.copyOf === name && metadata.deletionTimestamp === undefined,
        ),
    ];
    return readers.some((reader) =>
      ['pending', 'creating'].includes(reader.status?.phase ?? 'pending'),
    );
  }

  /** A stored Snapshot must not find the retained backup of a predecessor. One from a manifest must find its own. */
  #backupName(snapshot: Snapshot): string {
    const { name, uid = '' } = snapshot.metadata;
    if (this.#context.store.isMirrored(snapshot)) return name;
    return `${name.slice(0, MAX_NAME_LENGTH)}-${uid.slice(0, 8)}`;
  }

  #run<T extends Report['type']>(
    expected: T,
    build: (open: OpenLocation<BackupLocation>) => Task,
    onPlan?: JobOptions['onPlan'],
  ): Promise<JobResult<T>> {
    return runStoreJob(this.#context, this.#context.signal, expected, build, onPlan);
  }

  #report(snapshot: Snapshot, { ready, verified, exported, fields }: Step): void {
    const { store } = this.#context;
    const { name, generation = 1 } = snapshot.metadata;
    const before = store.find('Snapshot', name)?.status;
    const isComplete = ready.reason === 'Complete';
    const intents: Intent[] = [
      { type: 'Accepted', status: 'True', reason: 'Accepted', message: 'the snapshot is valid' },
      { type: 'Ready', ...ready },
      { type: 'Verified', ...(verified ?? verifiedCondition(snapshot, isComplete)) },
      { type: 'Exported', ...(exported ?? exportedCondition(snapshot, isComplete)) },
    ];
    const status: SnapshotStatus = {
      shards: [],
      clusterName: snapshot.spec.clusterName,
      ...before,
      ...fields,
      observedGeneration: generation,
      phase: PHASES[ready.reason] ?? 'pending',
      source: sourceOf(snapshot),
      conditions: mergeConditions<typeof SNAPSHOT_CONDITIONS>(
        before?.conditions ?? [],
        intents,
        generation,
        timestamp(),
      ),
    };
    store.writeStatus(snapshot, status);
    if (before?.conditions.find(({ type }) => type === 'Ready')?.reason === ready.reason) return;
    const type = ready.reason.endsWith('Failed') ? 'Warning' : 'Normal';
    announce(this.#context, snapshot, { type, reason: ready.reason, note: ready.message });
  }
}

function notReady(reason: Reason, message: string): Step {
  return { ready: { status: 'False', reason, message } };
}

function sourceOf({ metadata }: Snapshot): 'manual' | 'final' {
  return metadata.labels?.[LABELS.source] === 'final' ? 'final' : 'manual';
}

/** Returns the state that the operator would observe after a job with this result. */
function afterJob(
  snapshot: Snapshot,
  result: JobResult<'backup' | 'verified' | 'exported'>,
): ObservedSnapshot {
  return {
    generation: snapshot.metadata.generation ?? 1,
    snapshot: { ok: true, value: snapshot },
    cluster: null,
    source: null,
    clusterDomain: '',
    backupJob:
      result.type === 'failed'
        ? { ...result, state: 'failed', endedAt: timestamp() }
        : { state: 'done', result },
    refusal: '',
  };
}
