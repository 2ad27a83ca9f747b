/** Returns freed memory and defragments the keyspace: a little at each tick, and at full speed if that is urgent. */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';

/** The keys and elements that a slice frees, and those that it scans for compaction: half a millisecond each. */
const SLICE_ELEMENTS = 2000;
/** Reads and messages from peers wait this long for urgent compaction. */
const MAX_URGENT_MS = 4;

/** Runs one slice. Returns true if work remains. */
export function cleanUp(keyspace: Keyspace): boolean {
  const frees = keyspace.freeSlice(SLICE_ELEMENTS);
  return keyspace.compactSlice(SLICE_ELEMENTS) || frees;
}

/** Call in each event-loop iteration. Returns true if compaction is still urgent. */
export function compactIfUrgent(keyspace: Keyspace, clock: Clock): boolean {
  if (!keyspace.needsCompaction) return false;
  const endMs = clock.monotonicMs() + MAX_URGENT_MS;
  do cleanUp(keyspace);
  while (keyspace.needsCompaction && clock.monotonicMs() < endMs);
  return keyspace.needsCompaction;
}
