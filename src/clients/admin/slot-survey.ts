/** Collects the memory usage of each slot from the primaries of all shards, which scan their keys to measure it. */
import type { NodeClient } from './client.ts';
import { NodeClientError } from './errors.ts';

/** Members of 0.2.0 omit search indexes. Their memory is then divided among the slots in proportion to the keys. */
const MAX_UNEXPLAINED = 1.1;

export interface SlotSurvey {
  readonly survey: number;
  /** Bytes for each slot; null if a member's version cannot report them. */
  readonly bytes: Float64Array | null;
  /** The memory usage of all keys at the end of the scans. */
  readonly memoryBytes: number;
  /** How much the sum of the slots differs from the reported memory usage of all keys, in percent. */
  readonly errorPercentage: number;
}

/**
 * Returns null while any primary is still scanning. Call again with the same arguments.
 * @param survey a new number makes the primaries measure again. Members of 0.2.0 cache a result for ten minutes.
 */
export async function surveySlots(
  primaries: readonly Pick<NodeClient, 'slotSizes'>[],
  survey: number,
): Promise<SlotSurvey | null> {
  const answers = await Promise.all(primaries.map((primary) => sizesOf(primary, survey)));
  if (answers.includes('unknown'))
    return { survey, bytes: null, memoryBytes: 0, errorPercentage: 0 };
  let bytes: Float64Array | null = null;
  let sum = 0;
  let taken = 0;
  for (const answer of answers) {
    if (answer === null || answer === 'unknown') return null;
    bytes ??= new Float64Array(answer.bytes.length);
    taken += answer.memoryBytes;
    const measured = answer.bytes.reduce((total, size) => total + size, 0);
    const ratio = answer.memoryBytes / measured;
    const factor = measured > 0 && ratio > MAX_UNEXPLAINED ? ratio : 1;
    for (const [slot, size] of answer.bytes.entries()) bytes[slot] += Math.round(size * factor);
    sum += measured;
  }
  const errorPercentage = taken === 0 ? 0 : Math.round((Math.abs(sum - taken) / taken) * 100);
  return { survey, bytes, memoryBytes: taken, errorPercentage };
}

async function sizesOf(primary: Pick<NodeClient, 'slotSizes'>, survey: number) {
  try {
    return await primary.slotSizes(survey);
  } catch (error) {
    if (error instanceof NodeClientError && error.status === 404) return 'unknown' as const;
    throw error;
  }
}
