/** Plans the next step in exporting a backup as an RDB file in the same backup location. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, ConditionOf, Step } from './step.ts';
import { existingBackupJobInput } from './task.ts';

const WRITING: ConditionOf<'Exported'> = {
  status: 'Unknown',
  reason: 'Writing',
  message: 'the RDB file is being written',
};

export function exportRdb({ backupJob, refusal }: ObservedSnapshot, snapshot: Snapshot): Step {
  const going = { ready: COMPLETE, exported: WRITING, requeueAfterMs: BUSY_MS };
  switch (backupJob.state) {
    case 'absent':
      return refusal === ''
        ? { ...going, send: existingBackupJobInput(snapshot, 'export') }
        : { ...going, exported: retrying(refusal), requeueAfterMs: REFUSED_MS };
    case 'busy': {
      const { percentage, problem, reason } = backupJob;
      const fields = percentage === null ? {} : { progressPercentage: percentage };
      return { ...going, fields, exported: problem === '' ? WRITING : retrying(problem, reason) };
    }
    case 'done': {
      if (backupJob.result.type !== 'exported') return { ...going, dismiss: true };
      const { object, version, leftOut } = backupJob.result;
      const without = leftOut.length === 0 ? '' : `; omitted: ${leftOut.join(', ')}`;
      const needs =
        version === 12 ? ', and needs Redis 7.4 or later because hash fields expire' : '';
      const message = `the RDB file is complete${needs}${without}`;
      const exported = { status: 'True', reason: 'Written', message } as const;
      return { ready: COMPLETE, exported, fields: { rdb: object }, requeueAfterMs: SOON_MS };
    }
    case 'speechless':
      // The next job finds the file and reports the same result.
      return { ...going, dismiss: true };
    case 'failed': {
      const exported = { status: 'False', reason: 'Failed', message: backupJob.message } as const;
      return { ready: COMPLETE, exported, requeueAfterMs: SOON_MS };
    }
    default:
      return backupJob satisfies never;
  }
}
