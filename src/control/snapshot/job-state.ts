/** Defines the state of a backup job, which is a Job on Kubernetes and a child process in local mode. */
import type { Report } from '#protocol/backup/task.ts';

/** The final report of a successful task. */
export type Result = Exclude<Report, { readonly type: 'progress' | 'failed' }>;

export type BackupJobState =
  | { readonly state: 'absent' }
  | {
      readonly state: 'busy';
      /** null if not known yet. */
      readonly percentage: number | null;
      /** Why the job does not start, or the error of its last attempt; '' if there is no problem. */
      readonly problem: string;
      /** The kind of problem. Absent for a pod that cannot start and for a failed attempt. */
      readonly reason?: 'NoProgress' | 'Refused';
    }
  | { readonly state: 'done'; readonly result: Result }
  /** The job succeeded, but its final report was lost with its pod. */
  | { readonly state: 'speechless' }
  | {
      readonly state: 'failed';
      /** The job's own error message, if it reported one. */
      readonly message: string;
      /** The code of that error; absent if the job reported none. */
      readonly code?: string | undefined;
      /** RFC 3339. */
      readonly endedAt: string;
      /** True if the Job will make another attempt. */
      readonly isRetried?: boolean;
    };

/** Returns true if the error code means that an archive does not have exactly one state for the requested target. */
export function isRefusedTarget(code: string | undefined): boolean {
  return ['NotRestorable', 'NoArchive', 'Ambiguous', 'NoFlush'].includes(code ?? '');
}

export function percentageOf(report: Report | null): number | null {
  if (report?.type !== 'progress' || report.totalBytes <= 0) return null;
  return Math.min(100, Math.floor((100 * report.doneBytes) / report.totalBytes));
}
