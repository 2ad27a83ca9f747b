/** Runs backup jobs as child processes. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ReplayTask } from '#protocol/backup/archive-tasks.ts';
import { maxDataBytesLike } from '#protocol/config/address-unit.ts';
import type { Access, MemoryLimits, Report, Task } from '#protocol/backup/task.ts';
import { sharedFiles, writeFile } from '#local/files.ts';
import { taskEnvironment } from '#control/resources/backup-job.ts';
import { BACKUP_MAIN, EXIT_WITH_PARENT } from '#local/programs.ts';
import { grantAccess, type ResolvedLocation } from './location.ts';

/** The final report of a backup job. */
export type JobResult<T extends Report['type']> = Extract<Report, { type: T | 'failed' }>;

/** Gives the job access to a location. A job with two locations needs a `prefix` for the variables of one. */
export type OpenLocation<Location> = (location: Location, prefix?: string) => Access;

export interface JobOptions {
  /** The data folder. */
  readonly directory: string;
  /** Stops the job, which then fails. */
  readonly signal?: AbortSignal;
  /** Called for every report, including progress and the plan of a replay. */
  readonly onReport?: ((report: Report) => void) | undefined;
}

/**
 * Returns the memory of a replay for a cluster with these limits. Without data tiering, only the address unit of the
 * members limits it. With data tiering, only the disk limits the file in `folder`.
 */
export function replayMemory(
  { maxmemoryBytes, maxResidentBytes }: MemoryLimits,
  folder: string,
): Pick<ReplayTask, 'memoryBytes' | 'tier'> {
  if (!maxResidentBytes) return { memoryBytes: maxDataBytesLike(maxmemoryBytes) };
  return { memoryBytes: maxResidentBytes, tier: { directory: folder } };
}

/**
 * Runs the task that `build` returns, and resolves to its report of the type `expected` or to its failure. The task
 * may use `folder`, which is removed afterward.
 */
export async function runJob<T extends Report['type']>(
  { directory, signal, onReport }: JobOptions,
  expected: T,
  build: (open: OpenLocation<ResolvedLocation>, folder: string) => Task,
): Promise<JobResult<T>> {
  const folder = join(sharedFiles(directory).jobs, randomUUID());
  const env = { ...process.env };
  const open: OpenLocation<ResolvedLocation> = (location, prefix) => {
    const granted = grantAccess(location, directory, folder, prefix);
    Object.assign(env, granted.env);
    return granted.access;
  };
  try {
    const taskFile = join(folder, 'task.json');
    const task = build(open, folder);
    writeFile(taskFile, JSON.stringify(task), 0o600);
    // The job gets its own process group, so that Ctrl-C is not mistaken for a failure of the job.
    const child = spawn(process.execPath, ['--import', EXIT_WITH_PARENT, BACKUP_MAIN, taskFile], {
      env: { ...env, ...taskEnvironment(task) },
      signal,
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let end = failure('the backup job exited without a result');
    child.on('error', ({ message }) => {
      end = failure(message);
    });
    for await (const line of createInterface({ input: child.stdout })) {
      const report = JSON.parse(line) as Report;
      onReport?.(report);
      if (report.type === expected || report.type === 'failed') end = report;
    }
    return end as JobResult<T>;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function failure(message: string): Report {
  return { type: 'failed', code: 'Failed', message };
}
