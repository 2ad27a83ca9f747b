/** Computes a Snapshot's Verified and Exported conditions while no backup job is verifying or exporting it. Pure. */
import { isEncrypted } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import type { ConditionOf } from './step.ts';

export function verifiedCondition(
  { spec, status }: Snapshot,
  isComplete: boolean,
): ConditionOf<'Verified'> {
  const before = status?.conditions.find(({ type }) => type === 'Verified');
  if (spec.verify && before?.reason === 'Whole') {
    return { status: 'True', reason: 'Whole', message: before.message };
  }
  if (spec.verify && before?.reason === 'NotWhole') {
    return { status: 'False', reason: 'NotWhole', message: before.message };
  }
  if (spec.verify && before?.reason === 'Unreadable') {
    return { status: 'Unknown', reason: 'Unreadable', message: before.message };
  }
  return isComplete
    ? { status: 'Unknown', reason: 'NotAsked', message: 'verification was not requested' }
    : { status: 'Unknown', reason: 'NotComplete', message: 'the backup is not complete yet' };
}

/** For a complete backup, the reason `NotYet` means that the RDB export is due. */
export function exportedCondition(
  { spec, status }: Snapshot,
  isComplete: boolean,
): ConditionOf<'Exported'> {
  const before = status?.conditions.find(({ type }) => type === 'Exported');
  if (status?.rdb !== undefined) {
    return { status: 'True', reason: 'Written', message: before?.message ?? '' };
  }
  if (!spec.rdb) {
    return { status: 'Unknown', reason: 'NotAsked', message: 'no RDB file was requested' };
  }
  if (!isComplete) {
    return { status: 'Unknown', reason: 'NotYet', message: 'the backup is not complete yet' };
  }
  if (status?.backups !== undefined && isEncrypted(status.backups)) {
    const message =
      'cannot export to an encrypted backup location: Redis cannot read an encrypted RDB file';
    return { status: 'False', reason: 'Encrypted', message };
  }
  if (before?.reason === 'Failed') {
    return { status: 'False', reason: 'Failed', message: before.message };
  }
  return { status: 'Unknown', reason: 'NotYet', message: 'the RDB export is waiting to start' };
}
