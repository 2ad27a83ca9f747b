/** Plans the next step in deleting the backup of a deleted Snapshot. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { BUSY_MS, REFUSED_MS } from './step.ts';
import type { ObservedSnapshot, ConditionOf, Step } from './step.ts';
import { existingBackupJobInput } from './task.ts';

/** Delay before a failed deletion is retried. */
const RETRY_MS = 300_000;

export function remove(
  { backupJob, refusal }: ObservedSnapshot,
  snapshot: Snapshot,
  now: string,
): Step {
  const removing: ConditionOf<'Ready'> = {
    status: 'False',
    reason: 'Removing',
    message: 'the backup is being deleted',
  };
  const failed = (message: string): ConditionOf<'Ready'> => {
    return { status: 'False', reason: 'RemovalFailed', message };
  };
  switch (backupJob.state) {
    case 'absent':
      // No Job can be created in a terminating namespace, so deleting a namespace keeps its backups.
      if (refusal.includes('is being terminated')) return { ready: removing };
      if (refusal !== '') return { ready: failed(refusal), requeueAfterMs: REFUSED_MS };
      return {
        ready: removing,
        send: existingBackupJobInput(snapshot, 'remove'),
        requeueAfterMs: BUSY_MS,
      };
    case 'busy': {
      const ready = backupJob.problem === '' ? removing : failed(backupJob.problem);
      return { ready, requeueAfterMs: BUSY_MS };
    }
    case 'done':
    case 'speechless':
      return { ready: removing };
    case 'failed': {
      const isOver = Date.parse(now) - Date.parse(backupJob.endedAt) >= RETRY_MS;
      return { ready: failed(backupJob.message), dismiss: isOver, requeueAfterMs: REFUSED_MS };
    }
    default:
      return backupJob satisfies never;
  }
}
