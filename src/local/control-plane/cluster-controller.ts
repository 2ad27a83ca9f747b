/**
 * Reconciles one MemoryCluster: starts, changes, restarts and deletes its members, and writes its status.
 *
 * Invariants:
 * - The phase `deleting` is stored before any file is deleted, and the object is removed last.
 * - While a backup runs, only users and parameters change, so that no slot migrates and no member stops.
 */
import { isDeepStrictEqual } from 'node:util';
import type { UserSetting } from '#protocol/admin/wire.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { errorCode, errorMessage } from '#kube/errors.ts';
import type { LocalMember } from '#local/cluster.ts';
import { type ClusterDefinition, type Desired, desiredOf } from '#local/definition.ts';
import { type ClusterFiles, clusterFiles, DamagedFileError } from '#local/files.ts';
import type { BackupSource } from '#local/member-access.ts';
import { readRecords } from '#local/records.ts';
import { readState } from '#local/state.ts';
import type { AppliedUsers } from '#control/access/acl-plan.ts';
import { commandEvents, lastCommands } from '#control/shards/commands.ts';
import { reshardingEvents, shardEvents } from '#control/status/shard-events.ts';
import { isSeeding } from '#control/topology/following/seeding.ts';
import { decideClusterMode } from '#control/topology/shard-count.ts';
import { keptUserNames } from '#control/topology/settings.ts';
import { differences, needsRestart, withLiveChanges } from './changes.ts';
import { ownsFolder, removeFolder } from './cluster-folder.ts';
import { ClusterRun, isSteady } from './cluster-run.ts';
import { clusterStatus, hasSettings } from './cluster-status.ts';
import { runCommands } from './commands.ts';
import { announce, type PlaneContext, readObjects } from './context.ts';
import { deletionBlocker } from './deletion.ts';
import type { EventNote } from './file-store.ts';
import { writeProblems } from './problem-file.ts';
import type { StartedCluster, StartOptions } from './start-options.ts';

/** The delay after a failed start doubles between these bounds. */
const FIRST_RETRY_MS = 1000;
const LONGEST_RETRY_MS = 60_000;

export interface ClusterContext extends PlaneContext {
  /** True if a change that needs a restart of the members waits for the next start of the process. */
  readonly defersRestarts: boolean;
  /** The store has one namespace, but backups and tokens name the namespace in a cluster's manifest. */
  readonly namespaceOf: (cluster: string) => string;
  /** Returns null if the cluster must not start yet. */
  readonly startOptions: (definition: ClusterDefinition) => StartOptions | null;
}

export class ClusterController implements StartedCluster {
  hasStarted = false;
  readonly #context: ClusterContext;
  readonly #files: ClusterFiles;
  #run: ClusterRun | null = null;
  #wanted: ClusterDefinition | null = null;
  /** The reason why the last start failed; '' after a successful one. */
  #failure = '';
  #retryAtMs = 0;
  #retryDelayMs = FIRST_RETRY_MS;
  #runningBackups = 0;
  #isRestarting = false;
  /** Null until the state file is read. See `Findings.isResumed`. */
  #isResumed: boolean | null = null;
  #confirmedUsers: readonly UserSetting[] = [];
  /** The last note for each Event reason, so that a lasting state is announced once. */
  readonly #announced = new Map<string, string>();

  constructor(context: ClusterContext, name: string) {
    this.#context = context;
    this.#files = clusterFiles(context.directory, name);
  }

  get members(): readonly LocalMember[] {
    return this.#run?.cluster?.members() ?? [];
  }

  get appliedUsers(): AppliedUsers | null {
    const observation = this.#run?.cluster?.observation ?? null;
    if (observation === null) return null;
    const { aclName } = observation.definition.spec;
    const userNames = keptUserNames(observation.settings);
    const applied = hasSettings(observation);
    if (applied) this.#confirmedUsers = observation.settings?.users ?? [];
    return { aclName, applied, userNames, refused: {}, confirmed: this.#confirmedUsers };
  }

  /** When the members last became ready (RFC 3339); '' while they are starting. */
  get startedAt(): string {
    return this.#run?.startedAt ?? '';
  }

  /** Null unless the cluster is steady now. */
  get backupSource(): BackupSource | null {
    const observation = this.#run?.observationOf(this.#wanted) ?? null;
    if (observation === null || !isSteady(observation) || this.#isRestarting) return null;
    return this.#run?.cluster?.backupSource ?? null;
  }

  /** Defers changes of the members until `backup` has ended. */
  async holdDuring(backup: Promise<void>): Promise<void> {
    this.#runningBackups++;
    await backup.finally(() => this.#runningBackups--);
  }

  /** Performs one step. It writes the status before it first waits, so a status of an earlier run is never visible. */
  async reconcile(object: MemoryCluster): Promise<void> {
    const { store } = this.#context;
    const desired = this.#withoutDeferred(object, this.#desired(object));
    const { definition, refusals } = desired;
    if (!isDeepStrictEqual(definition, this.#wanted)) this.#retryAtMs = 0;
    this.#wanted = definition;
    if (this.#run?.isStarted === true) {
      [this.#failure, this.#retryDelayMs, this.hasStarted] = ['', FIRST_RETRY_MS, true];
    }
    const failure = definition === null ? refusals[0].message : this.#failure;
    let status = clusterStatus({
      object,
      files: this.#files,
      desired,
      run: this.#run,
      failure,
      isResumed: this.#isResumed === true,
    });
    if (object.metadata.deletionTimestamp !== undefined) {
      const blocker = deletionBlocker(store, object, failure !== '');
      if (blocker === '') {
        await this.#delete(object, status);
        return;
      }
      this.#announce(object, 'Normal', 'DeletionWaits', `the deletion waits: ${blocker}`);
      if (!object.spec.deletionProtection) status = { ...status, phase: 'snapshotting' };
    }
    const isSettled = status.phase === 'available';
    // A restart does not advance during a deletion, so it must not block the final snapshot.
    this.#isRestarting =
      (status.runningCommands ?? []).length > 0 && status.phase !== 'snapshotting';
    if (isSettled && this.#isRestarting) status = { ...status, phase: 'updating' };
    store.writeStatus(object, status);
    if (this.#run?.cluster) {
      const changes = this.#run.cluster.observation?.changing ?? [];
      const unwritten = writeProblems(this.#files, status.conditions, this.#run.isStarted, changes);
      this.#announce(object, 'Warning', 'StatusNotWritten', unwritten);
    }
    if (definition === null)
      this.#context.onEvent?.(object.metadata.name, { type: 'start-failed', message: failure });
    this.#announceStatus(object, status);
    if (definition !== null) await this.#converge(object, definition);
    if (isSettled) await this.#runCommands(object, status);
  }

  /** Stops the members and keeps their data. */
  async stop(): Promise<void> {
    const run = this.#run;
    this.#run = null;
    await run?.stop();
  }

  #desired(object: MemoryCluster): Desired {
    const running = this.#run?.definition ?? null;
    try {
      const { store, namespaceOf } = this.#context;
      const metadata = { ...object.metadata, namespace: namespaceOf(object.metadata.name) };
      const state = readState(this.#files);
      const kept = state?.settings ?? null;
      this.#isResumed ??= store.isMirrored(object) && state?.served === true;
      const spec = { ...object.spec, clusterMode: this.#clusterMode(object) };
      return desiredOf(readObjects(store), { ...object, metadata, spec }, kept, running);
    } catch (error) {
      const refusals = [{ reason: 'Invalid', message: errorMessage(error) }] as const;
      return { definition: running, refusals, parameterGroup: object.status?.parameterGroup };
    }
  }

  /** The members of a cluster with several shards run in cluster mode, regardless of the spec. */
  #clusterMode(object: MemoryCluster): boolean {
    if (object.spec.clusterMode) return true;
    const numShards = Math.max(1, readRecords(this.#files).length);
    const { clusterMode, refused } = decideClusterMode(false, { numShards });
    this.#announce(object, 'Warning', 'ClusterModeStays', refused.join('; '));
    return clusterMode;
  }

  #withoutDeferred(object: MemoryCluster, desired: Desired): Desired {
    const run = this.#run;
    if (!this.#context.defersRestarts || run?.isStarted !== true || desired.definition === null)
      return desired;
    const definition = withLiveChanges(run.definition, desired.definition);
    const deferred = differences(definition, desired.definition).join(', ');
    this.#announce(
      object,
      'Normal',
      'ChangeWaits',
      deferred && `restart required for: ${deferred}`,
    );
    return { ...desired, definition };
  }

  async #converge(object: MemoryCluster, wanted: ClusterDefinition): Promise<void> {
    const run = this.#run;
    if (run === null) {
      const options =
        performance.now() < this.#retryAtMs ? null : this.#context.startOptions(wanted);
      if (options !== null) this.#run = new ClusterRun(this.#context, object, wanted, options);
    } else if (run.failure !== '') {
      this.#failure = run.failure;
      this.#context.onEvent?.(wanted.name, { type: 'start-failed', message: run.failure });
      this.#retryAtMs = performance.now() + this.#retryDelayMs;
      this.#retryDelayMs = Math.min(this.#retryDelayMs * 2, LONGEST_RETRY_MS);
      await this.stop();
    } else if (run.isStarted && !isDeepStrictEqual(run.definition, wanted)) {
      await this.#change(object, run, wanted);
    } else if (!run.isStarted && changesInitialCopy(run, wanted)) {
      await this.stop();
    }
  }

  async #change(object: MemoryCluster, run: ClusterRun, wanted: ClusterDefinition): Promise<void> {
    const changed = differences(run.definition, wanted).join(', ');
    if (this.#runningBackups > 0) {
      const {
        acl,
        users,
        spec: { aclName, parameters },
      } = withLiveChanges(run.definition, wanted);
      const spec = { ...run.definition.spec, aclName, parameters };
      await run.apply({ ...run.definition, spec, acl, users });
    } else if (needsRestart(run.definition, wanted)) {
      if (!(await run.prepareRestart(wanted))) return;
      const note = `restarting all members to apply changes to: ${changed}`;
      announce(this.#context, object, { type: 'Normal', reason: 'Restarting', note });
      await this.stop();
    } else {
      const note = `applying changes to: ${changed}`;
      if (changed !== '')
        announce(this.#context, object, { type: 'Normal', reason: 'Updating', note });
      await run.apply(wanted);
    }
  }

  async #runCommands(object: MemoryCluster, status: MemoryClusterStatus): Promise<void> {
    const cluster = this.#run?.cluster ?? null;
    if (cluster === null || (this.#isRestarting && this.#runningBackups > 0)) return;
    const { ended, running: runningCommands } = await runCommands(object, cluster);
    if (ended.length + runningCommands.length === 0 && !this.#isRestarting) return;
    const commands = lastCommands([...status.commands, ...ended]);
    // The shards in this status predate the operations.
    this.#context.store.writeStatus(object, {
      ...status,
      phase: 'updating',
      commands,
      runningCommands,
    });
    for (const event of commandEvents([], ended)) announce(this.#context, object, event);
    await cluster.refresh();
  }

  async #delete(object: MemoryCluster, status: MemoryClusterStatus): Promise<void> {
    const { store } = this.#context;
    store.writeStatus(object, { ...status, phase: 'deleting' });
    if (this.#run?.isStarted === true && this.#run.cluster?.archiving.delaysDeletion() === true)
      return;
    await this.stop();
    const removes = object.spec.storage.reclaimPolicy === 'Delete' && this.#ownsFolder(object);
    if (removes) await removeFolder(this.#files, object.metadata.name);
    store.remove(object);
    const note = removes ? 'deleted with its data' : `deleted; ${this.#files.root} is unchanged`;
    this.#announce(object, 'Normal', 'Deleted', note);
  }

  /** A folder whose owner cannot be read is kept. */
  #ownsFolder(object: MemoryCluster): boolean {
    try {
      return ownsFolder(this.#files, object);
    } catch (error) {
      if (error instanceof DamagedFileError || errorCode(error) === 'ENOTDIR') return false;
      throw error;
    }
  }

  #announceStatus(object: MemoryCluster, current: MemoryClusterStatus): void {
    const { phase, inactiveFields, conditions } = current;
    const shards = this.#run?.cluster?.observation?.shards ?? [];
    const records = new Map(shards.map(({ name, record }) => [name, record]));
    const events =
      shards.length === 0
        ? []
        : [
            ...reshardingEvents(object.status, current),
            ...shardEvents(object.status, current, records),
            ...unreachableEvents(object.status, current),
          ];
    for (const event of events) this.#context.store.recordEvent(object, event);
    const refusal = conditions.find(
      ({ type, status }) => type === 'Accepted' && status === 'False',
    );
    const ignored =
      inactiveFields.length === 0 ? '' : `ignored fields: ${inactiveFields.join(', ')}`;
    const isStarting =
      this.#run?.isStarted !== true && this.#failure === '' && this.#wanted !== null;
    this.#announce(
      object,
      'Normal',
      'PhaseChanged',
      isStarting ? 'starting' : `the status is ${phase}`,
    );
    this.#announce(object, 'Normal', 'InactiveFields', ignored);
    this.#announce(object, 'Warning', 'NotAccepted', refusal?.message ?? '');
    this.#announce(object, 'Warning', 'StartFailed', this.#failure);
    const blocker =
      this.#wanted && this.#run?.cluster?.keys.restartBlocker(this.#wanted.encryptionKey);
    this.#announce(object, 'Warning', 'KeyMissing', blocker ?? '');
  }

  #announce(object: MemoryCluster, type: EventNote['type'], reason: string, note: string): void {
    if (this.#announced.get(reason) === note) return;
    this.#announced.set(reason, note);
    if (note !== '') announce(this.#context, object, { type, reason, note });
  }
}

/** Kubernetes records the failures of pods, but no other program reports those of local members. */
function unreachableEvents(
  before: MemoryClusterStatus | undefined,
  { shards }: MemoryClusterStatus,
): EventNote[] {
  const were = before?.shards.flatMap(({ members }) => members) ?? [];
  return shards
    .flatMap(({ members }) => members)
    .filter(
      ({ name, state }) =>
        state === 'unreachable' &&
        were.some((one) => one.name === name && one.state === 'available'),
    )
    .map(({ name }) => ({
      type: 'Warning',
      reason: 'MemberUnreachable',
      note: `${name} does not respond`,
    }));
}

/** True if the start must be repeated with `wanted`, which may correct an error of the preflight check. */
function changesInitialCopy(
  { cluster, definition }: ClusterRun,
  wanted: ClusterDefinition,
): boolean {
  if (!isSeeding(cluster?.following.status)) return false;
  return (
    needsRestart(definition, wanted) ||
    definition.spec.numShards !== wanted.spec.numShards ||
    !isDeepStrictEqual(definition.source, wanted.source)
  );
}
