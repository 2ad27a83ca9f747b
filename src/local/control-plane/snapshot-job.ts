/** Runs the backup job of a Snapshot as a child process, and retries it as often as Kubernetes does. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type BackupLocation, hasLocation } from '#api/backups.ts';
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
import type { JobResult, OpenLocation } from '#local/backups/backup-job.ts';
import type { BackupSource } from '#local/member-access.ts';
import type { Report, Task } from '#protocol/backup/task.ts';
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
      const result = (await this.#earlierBackup()) ?? (await this.#attempt());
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

  #attempt(): Promise<JobResult<Result['type']>> {
    const onReport = (report: Report): void => {
      if (report.type === 'progress')
        this.state = { state: 'busy', percentage: percentageOf(report), problem: '' };
    };
    const expected = RESULTS[this.task] ?? 'backup';
    return runStoreJob(
      this.#context,
      this.#abort.signal,
      expected,
      (open) => this.#localTask(open),
      onReport,
    );
  }

  /** The input has the paths, hosts and memory of a pod, which this replaces. */
  #localTask(open: OpenLocation<BackupLocation>): Task {
    const { task, backups, source = backups } = this.#input;
    return {
      ...task,
      ...open(backups),
      ...this.#source,
      ...('from' in task && { from: open(source, 'SOURCE_') }),
      ...('backup' in task && { backup: this.#backupName }),
      ...('memoryBytes' in task && { memoryBytes: 0 }),
    } as Task;
  }

  /**
   * A Snapshot from a manifest has no status at the next start. If it selects a past time, a new plan could fail, or
   * name another time than its backup has. Resolves to null if the task must run.
   */
  async #earlierBackup(): Promise<JobResult<'backup'> | null> {
    const { task, backups: archive } = this.#input;
    if (task.task !== 'plan' || !this.#context.store.isMirrored(this.#snapshot)) return null;
    const { backups } = this.#snapshot.spec;
    const listed = await runStoreJob(this.#context, this.#abort.signal, 'list', (open) => ({
      ...open(hasLocation(backups) ? backups : archive),
      task: 'list',
    }));
    if (listed.type === 'failed') return listed;
    const found = listed.backups.find(
      ({ manifest }) =>
        manifest.backup === this.#backupName && manifest.cluster.clusterId === task.clusterId,
    );
    return found === undefined ? null : { type: 'backup', ...found };
  }

  /** A stored Snapshot must not find the retained backup of a predecessor. One from a manifest must find its own. */
  get #backupName(): string {
    const { metadata } = this.#snapshot;
    if (this.#context.store.isMirrored(this.#snapshot)) return metadata.name;
    return backupName({ ...metadata, name: metadata.name.slice(0, MAX_NAME_LENGTH) });
  }
}
