/** Collects the memory usage of each slot from the primaries of all shards, which scan their keys to measure it. */
import { SLOT_COUNT } from '#base/slot.ts';
import type { NodeClient } from './client.ts';

export interface SlotSurvey {
  readonly survey: number;
  /** Bytes for each slot. */
  readonly bytes: Float64Array;
  /** The memory usage of all keys at the end of the scans. */
  readonly memoryBytes: number;
  /** How much the sum of the slots differs from the reported memory usage of all keys, in percent. */
  readonly errorPercentage: number;
}

/**
 * Returns null while any primary is still scanning. Call again with the same arguments.
 * @param survey a new number makes the primaries measure again.
 */
export async function surveySlots(
  primaries: readonly Pick<NodeClient, 'slotSizes'>[],
  survey: number,
): Promise<SlotSurvey | null> {
  const answers = await Promise.all(primaries.map((primary) => primary.slotSizes(survey)));
  const bytes = new Float64Array(SLOT_COUNT);
  let taken = 0;
  for (const answer of answers) {
    if (answer === null) return null;
    taken += answer.memoryBytes;
    for (const [slot, size] of answer.bytes.entries()) bytes[slot] += size;
  }
  const sum = bytes.reduce((total, size) => total + size, 0);
  const errorPercentage = taken === 0 ? 0 : Math.round((Math.abs(sum - taken) / taken) * 100);
  return { survey, bytes, memoryBytes: taken, errorPercentage };
}
