/** What is said of a backup while no courier is at work on it. Pure. */
import { isEncrypted } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import type { Said } from './step.ts';

export function wholeness({ spec, status }: Snapshot, isComplete: boolean): Said<'Verified'> {
  const before = status?.conditions.find(({ type }) => type === 'Verified');
  if (spec.verify && before?.reason === 'Whole') {
    return { status: 'True', reason: 'Whole', message: before.message };
  }
  if (spec.verify && before?.reason === 'NotWhole') {
    return { status: 'False', reason: 'NotWhole', message: before.message };
  }
  return isComplete
    ? { status: 'Unknown', reason: 'NotAsked', message: 'nobody has read the backup back' }
    : { status: 'Unknown', reason: 'NotComplete', message: 'there is no complete backup yet' };
}

/** `NotYet` of a complete backup means that the file is to be written. */
export function rdbFile({ spec, status }: Snapshot, isComplete: boolean): Said<'Exported'> {
  const before = status?.conditions.find(({ type }) => type === 'Exported');
  if (status?.rdb !== undefined) {
    return { status: 'True', reason: 'Written', message: before?.message ?? '' };
  }
  if (!spec.rdb) {
    return { status: 'Unknown', reason: 'NotAsked', message: 'nobody has asked for an RDB file' };
  }
  if (!isComplete) {
    return { status: 'Unknown', reason: 'NotYet', message: 'there is no complete backup yet' };
  }
  if (status?.backups !== undefined && isEncrypted(status.backups)) {
    const message = 'Redis could not read an RDB file that is encrypted as all in this place is';
    return { status: 'False', reason: 'Encrypted', message };
  }
  if (before?.reason === 'Failed') {
    return { status: 'False', reason: 'Failed', message: before.message };
  }
  return { status: 'Unknown', reason: 'NotYet', message: 'the RDB file is written next' };
}
