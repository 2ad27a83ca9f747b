/** Plans the next step in verifying a complete backup, which a backup job does by reading it back. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, ConditionOf, Step } from './step.ts';
import { existingBackupJobInput } from './task.ts';

export function verify(
  { backupJob, refusal }: ObservedSnapshot,
  snapshot: Snapshot,
  now: string,
): Step {
  const verifying: ConditionOf<'Verified'> = {
    status: 'Unknown',
    reason: 'Verifying',
    message: 'the backup is being verified',
  };
  const going = { ready: COMPLETE, requeueAfterMs: BUSY_MS };
  switch (backupJob.state) {
    case 'absent': {
      const verified = refusal === '' ? verifying : retrying(refusal);
      if (refusal !== '') return { ready: COMPLETE, verified, requeueAfterMs: REFUSED_MS };
      return { ...going, verified, send: existingBackupJobInput(snapshot, 'verify') };
    }
    case 'busy': {
      const { percentage, problem, reason } = backupJob;
      const fields = percentage === null ? {} : { progressPercentage: percentage };
      return { ...going, fields, verified: problem === '' ? verifying : retrying(problem, reason) };
    }
    case 'done': {
      // A key check that the operator of 0.3.0 started has verified nothing.
      if (backupJob.result.type === 'checked')
        return { ...going, verified: verifying, dismiss: true };
      const message = 'all parts of the backup are intact';
      const verified = { status: 'True', reason: 'Whole', message } as const;
      return { ready: COMPLETE, verified, fields: { verifiedAt: now }, requeueAfterMs: SOON_MS };
    }
    case 'speechless':
      return { ...going, verified: verifying, dismiss: true };
    case 'failed': {
      const { code, message } = backupJob;
      const verified: ConditionOf<'Verified'> =
        code === 'Damaged' || code === 'Missing'
          ? { status: 'False', reason: 'NotWhole', message }
          : { status: 'Unknown', reason: 'Unreadable', message };
      return { ready: COMPLETE, verified, requeueAfterMs: SOON_MS };
    }
    default:
      return backupJob satisfies never;
  }
}
