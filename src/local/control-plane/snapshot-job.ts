/** Runs the backup job of a Snapshot as a child process, and retries it as often as Kubernetes does. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type BackupLocation, snapshotLocation } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import { MAX_RETRIES } from '#control/resources/backup-job.ts';
import {
  type BackupJobState,
  isRefusedTarget,
  percentageOf,
  type Result,
} from '#control/snapshot/job-state.ts';
import type { JobInput } from '#control/snapshot/step.ts';
import { backupName } from '#control/snapshot/task.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import { type JobResult, type OpenLocation, replayMemory } from '#local/backups/backup-job.ts';
import type { BackupSource } from '#local/member-access.ts';
import { effectiveLimits } from '#protocol/backup/fit.ts';
import type { MemoryLimits, Report, Task } from '#protocol/backup/task.ts';
import { type PlaneContext, runStoreJob } from './context.ts';
import { timestamp } from './file-store.ts';

/** The delay doubles after each attempt. */
const FIRST_RETRY_MS = 500;
/** Leaves space for the endings of a backup's file names. */
const MAX_NAME_LENGTH = 180;
/** The final report of each task that does not write a backup. */
const RESULTS: Partial<Record<Task['task'], Result['type']>> = {
  plan: 'plan',
  verify: 'verified',
  export: 'exported',
  remove: 'removed',
};

export class LocalSnapshotJob {
  readonly task: Task['task'];
  state: BackupJobState = { state: 'busy', percentage: null, problem: '' };
  /** Resolves when no process is running or will be started. */
  readonly ended: Promise<void>;
  readonly #context: PlaneContext;
  readonly #snapshot: Snapshot;
  readonly #input: JobInput;
  readonly #source: BackupSource | null;
  readonly #abort = new AbortController();

  /** @param source the members, if the task reads them. */
  constructor(
    context: PlaneContext,
    snapshot: Snapshot,
    input: JobInput,
    source: BackupSource | null,
  ) {
    this.task = input.task.task;
    this.#context = context;
    this.#snapshot = snapshot;
    this.#input = input;
    this.#source = source;
    this.ended = this.#run().catch((error: unknown) => {
      if (!this.#abort.signal.aborted) throw error;
    });
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.ended;
  }

  async #run(): Promise<void> {
    for (let retries = 0; ; retries++) {
      const result = await this.#attempt();
      if (result.type !== 'failed') {
        this.state = { state: 'done', result };
        return;
      }
      const { code, message } = result;
      const isRetried = retries < MAX_RETRIES;
      this.state =
        isRetried && !isRefusedTarget(code)
          ? { state: 'busy', percentage: null, problem: message }
          : { state: 'failed', code, message, endedAt: timestamp(), isRetried };
      if (!isRetried) return;
      await sleep(FIRST_RETRY_MS * 2 ** retries, undefined, { signal: this.#abort.signal });
    }
  }

  async #attempt(): Promise<JobResult<Result['type']>> {
    const plans: JobResult<'plan'>[] = [];
    const onReport = (report: Report): void => {
      if (report.type === 'plan') plans.push(report);
      if (report.type === 'progress')
        this.state = { state: 'busy', percentage: percentageOf(report), problem: '' };
    };
    const replay = this.#replayAsRequested();
    const input = replay ?? this.#input;
    const expected = RESULTS[input.task.task] ?? 'backup';
    const build = (open: OpenLocation<BackupLocation>, folder: string): Task =>
      this.#localTask(input, open, folder);
    const result = await runStoreJob(this.#context, this.#abort.signal, expected, build, onReport);
    return this.task === 'plan' && result.type === 'backup' ? (plans.at(-1) ?? result) : result;
  }

  /** The input has the paths, hosts and memory of a pod, which this replaces. */
  #localTask(
    { task, backups, source = backups }: JobInput,
    open: OpenLocation<BackupLocation>,
    folder: string,
  ): Task {
    return {
      ...task,
      ...open(backups),
      ...this.#source,
      ...('from' in task && { from: open(source, 'SOURCE_') }),
      ...('backup' in task && { backup: this.#backupName }),
      ...('memoryBytes' in task && replayMemory(this.#limits, folder)),
    } as Task;
  }

  /**
   * A Snapshot from a manifest has no status at the next start, so a new plan could select another time than its backup
   * has. Both of its jobs therefore replay the target in its spec. The backup records that target and its plan, and a
   * later job reports them again or refuses another target. Returns null for other Snapshots and tasks.
   */
  #replayAsRequested(): JobInput | null {
    const { task, backups, source = backups } = this.#input;
    const { spec } = this.#snapshot;
    const target = recoveryTarget(spec);
    if (task.task !== 'plan' && task.task !== 'replay') return null;
    if (target === null || !this.#context.store.isMirrored(this.#snapshot)) return null;
    return {
      task: { ...task, task: 'replay', target, from: task, backup: '', memoryBytes: 0 },
      backups: snapshotLocation(spec.backups, backups),
      source,
    };
  }

  get #limits(): MemoryLimits {
    const cluster = this.#context.store.find('MemoryCluster', this.#snapshot.spec.clusterName);
    return effectiveLimits(cluster?.status?.effective) ?? { maxmemoryBytes: 0 };
  }

  /** A stored Snapshot must not find the retained backup of a predecessor. One from a manifest must find its own. */
  get #backupName(): string {
    const { metadata } = this.#snapshot;
    if (this.#context.store.isMirrored(this.#snapshot)) return metadata.name;
    return backupName({ ...metadata, name: metadata.name.slice(0, MAX_NAME_LENGTH) });
  }
}
