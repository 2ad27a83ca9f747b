/** What the keys of each slot take, over all shards: asked of their primaries, which look at them first. */
import type { NodeClient } from './client.ts';
import { NodeClientError } from './errors.ts';

export interface SlotSurvey {
  /** For each slot; null: a member is of a version that cannot say. */
  readonly bytes: Float64Array | null;
  /** How far the sum is off what all keys take, in percent. */
  readonly errorPercentage: number;
}

/** null: they are still looking; to be asked again, of the same primaries. */
export async function surveySlots(
  primaries: readonly Pick<NodeClient, 'slotSizes'>[],
): Promise<SlotSurvey | null> {
  const answers = await Promise.all(primaries.map((primary) => sizesOf(primary)));
  if (answers.includes('unknown')) return { bytes: null, errorPercentage: 0 };
  let bytes: Float64Array | null = null;
  let sum = 0;
  let taken = 0;
  for (const answer of answers) {
    if (answer === null || answer === 'unknown') return null;
    bytes ??= new Float64Array(answer.bytes.length);
    taken += answer.memoryBytes;
    for (const [slot, size] of answer.bytes.entries()) {
      bytes[slot] += size;
      sum += size;
    }
  }
  const errorPercentage = taken === 0 ? 0 : Math.round((Math.abs(sum - taken) / taken) * 100);
  return { bytes, errorPercentage };
}

async function sizesOf(primary: Pick<NodeClient, 'slotSizes'>) {
  try {
    return await primary.slotSizes();
  } catch (error) {
    if (error instanceof NodeClientError && error.status === 404) return 'unknown' as const;
    throw error;
  }
}
