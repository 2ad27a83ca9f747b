/** Keeps replicated changes within the member's memory and disk. The checks throw a FollowingRefusal. */
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { MAX_STATE_BYTES } from '#storage/following/state.ts';
import { bytesOf, type Library } from '#storage/keyspace/libraries.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';

/** The limit on a unit and on its log record. */
export function maxUnitBytes({ node }: ServingView): number {
  return node.memory.maxRecordBytes;
}

export function writeTooLarge(host: ServingView): FollowingRefusal {
  const message = `the unit exceeds ${maxUnitBytes(host)} bytes of log`;
  return new FollowingRefusal('TooLarge', message);
}

/** Checks that a unit may begin. */
export function checkCapacity({ gate }: ServingView, hasItems: boolean): void {
  if (gate.diskFull)
    throw new FollowingRefusal('DiskFull', 'the disks of the shard are full; enlarge them');
  if (!hasItems) return;
  const shortage = gate.findShortage();
  if (shortage !== null) throw new FollowingRefusal('OutOfMemory', shortage);
  if (!gate.allows('replication')) {
    throw new FollowingRefusal('Busy', 'the primary is delaying writes; retry');
  }
}

/** Checks that the running unit may continue. */
export function checkGrowth(host: ServingView): void {
  if (host.keyspace.effects.length > maxUnitBytes(host)) throw writeTooLarge(host);
  if (host.node.memory.holdsTooMuch())
    throw new FollowingRefusal('OutOfMemory', MEMORY_ERRORS.transaction);
}

export function checkStateSize(records: readonly Library[]): void {
  if (records.reduce((sum, record) => sum + bytesOf(record), 0) <= MAX_STATE_BYTES) return;
  throw new FollowingRefusal('UnitRefused', `the positions exceed ${MAX_STATE_BYTES} bytes`);
}
