/**
 * Estimates the index memory of the documents in a range of slots, for resharding. It changes nothing, so documents
 * that wait to be indexed count at their old size.
 */
import type { Steps } from '#base/steps.ts';
import type { IndexSource } from '#storage/keyspace/index-source.ts';
import type { KeyObserver } from '#storage/keyspace/watches.ts';
import type { Span } from '#protocol/slots/entries.ts';
import { StepBudget } from '#engine/search/limits.ts';
import type { Share } from '#engine/vectors/graph.ts';
import { NO_DOC } from './document-table.ts';
import type { Indexer } from './indexer.ts';

const KEYS_PER_SCAN = 32;
const BYTES_PER_UNIT = 128;
/** A term or vector is counted again after this many others, which bounds the memory of a measurement. */
const MAX_REMEMBERED = 200_000;

export interface SlotMeasurement extends Span {
  /** Divides a term or vector among its documents, or counts it once in full, as another shard would store it. */
  readonly shared: 'divided' | 'whole';
  readonly add: (slot: number, bytes: number) => void;
}

function newShare({ shared }: SlotMeasurement): Share {
  if (shared === 'divided') return (_, documents) => 1 / documents;
  const counted = new Set<number>();
  return (id, documents) => {
    if (documents === 1) return 1;
    if (counted.has(id)) return 0;
    if (counted.size === MAX_REMEMBERED) counted.clear();
    counted.add(id);
    return 1;
  };
}

/** Returns false if a backfill has yet to index some of the slots. */
export function* measureSlots(
  { backfill, contents, limits }: Indexer,
  keys: Pick<IndexSource, 'scan' | 'sizeOf'>,
  measurement: SlotMeasurement,
): Steps<boolean> {
  const { documents, termIndex, vectors } = contents;
  const budget = new StepBudget(limits.stepUnits);
  const termShare = newShare(measurement);
  const vectorShares = vectors.indexes.map(() => newShare(measurement));
  const visit: KeyObserver['keyChanged'] = (key, hash) => {
    const doc = documents.find(key.bytes, key.start, key.end, hash);
    budget.charge(1);
    if (doc === NO_DOC) return;
    const termBytes = termIndex.bytesOf(doc, termShare);
    const bytes = documents.bytesOf(doc) + termBytes + vectors.bytesOf(doc, vectorShares);
    measurement.add(documents.slotOf(doc), bytes);
    budget.charge(termBytes / BYTES_PER_UNIT);
  };
  let isComplete = true;
  for (let slot = measurement.first; slot <= measurement.last; slot++) {
    if (keys.sizeOf(slot) === 0) continue;
    if (backfill.isPending(slot)) isComplete = false;
    let cursor = 0;
    do {
      cursor = keys.scan(slot, cursor, KEYS_PER_SCAN, visit);
      if (budget.spend(2)) yield;
    } while (cursor !== 0);
  }
  return isComplete;
}
