import { expect, test } from 'vitest';
import { surveySlots } from './slot-survey.ts';

const primary = (bytes: number[], memoryBytes: number) => ({
  slotSizes: () => Promise.resolve({ bytes, memoryBytes }),
});

test('the sizes of all shards are combined, and compared with their memory usage', async () => {
  const survey = await surveySlots([primary([100, 300, 0], 500), primary([0, 0, 500], 500)], 1);
  expect([...(survey?.bytes.subarray(0, 4) ?? [])]).toEqual([100, 300, 500, 0]);
  expect(survey).toMatchObject({ memoryBytes: 1000, errorPercentage: 10 });
});
