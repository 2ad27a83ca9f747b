/** Runs the keyspace's maintenance and scans as a shard does, for the stall benchmark. */
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { ScanVisitor } from '#storage/keyspace/transfer/scan-visitor.ts';

const EXPIRED_PER_TURN = 200;
const FREED_PER_TURN = 256;
const COMPACTED_PER_TURN = 256;
const SCANNED_PER_STEP = 256;

/** The visitor does nothing, because writing a snapshot file is not a cost of the keyspace. */
const NOTHING = (): void => undefined;
const UNSEEN: ScanVisitor = {
  whole: NOTHING,
  beginWhole: () => {
    throw new Error('the keyspace has no cold values');
  },
  begin: NOTHING,
  chunk: NOTHING,
  field: NOTHING,
  member: NOTHING,
  scored: NOTHING,
  element: NOTHING,
  part: NOTHING,
};

/** Does the maintenance of one event-loop iteration. */
export function maintain(keyspace: Keyspace): void {
  keyspace.expireSlice(EXPIRED_PER_TURN);
  keyspace.freeSlice(FREED_PER_TURN);
  keyspace.compactSlice(COMPACTED_PER_TURN);
}

/** Starts a point-in-time scan. */
export function beginScan(keyspace: Keyspace): void {
  keyspace.snapshotScan.begin(UNSEEN);
}

/** Advances the scan. Returns true when it is complete. */
export function stepScan(keyspace: Keyspace): boolean {
  return keyspace.snapshotScan.step(SCANNED_PER_STEP);
}
