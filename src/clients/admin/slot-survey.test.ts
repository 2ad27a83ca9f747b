import { expect, test } from 'vitest';
import { surveySlots } from './slot-survey.ts';

const primary = (bytes: number[], memoryBytes: number) => ({
  slotSizes: () => Promise.resolve({ bytes, memoryBytes }),
});

test('memory that a member of 0.2.0 assigns to no slot is divided among its own slots', async () => {
  const survey = await surveySlots([primary([100, 300, 0], 1200), primary([0, 0, 500], 520)], 1);
  expect([...(survey?.bytes ?? [])]).toEqual([300, 900, 500]);
});

test('the memory of a shard without keys belongs to no slot', async () => {
  const survey = await surveySlots([primary([0, 0], 1000), primary([0, 500], 500)], 1);
  expect([...(survey?.bytes ?? [])]).toEqual([0, 500]);
});
