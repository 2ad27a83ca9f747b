import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import { IndexHarness } from '#engine/search/testing/index-harness.ts';
import { SlotSurvey } from './slot-survey.ts';

async function poll(survey: SlotSurvey, slots: string) {
  for (;;) {
    const answer = survey.ask(slots);
    if ('bytes' in answer) return answer;
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

test('the size of a slot includes its entries in search indexes', async () => {
  const harness = new IndexHarness('PREFIX 1 {one} SCHEMA t TAG');
  const { keyspace, indexes } = harness;
  for (let i = 0; i < 2000; i++)
    for (const tag of ['{one}', '{two}']) harness.put(tag + i, { t: `a${i},b${i},c${i}` });
  harness.commit();
  while (indexes.work());
  const { bytes } = await poll(new SlotSurvey(keyspace, indexes, () => performance.now()), '');
  const [one, two] = ['one', 'two'].map((tag) => bytes[slotOfKey(fromLatin1(tag), 0, 3)]);
  expect(Math.abs((one - two) / indexes.memoryBytes - 1)).toBeLessThan(0.1);
});

test('polling returns the slot sizes, which are measured again after ten minutes, a migration or growth', async () => {
  const { keyspace, indexes } = new IndexHarness('SCHEMA t TAG');
  const set = (key: string): void => {
    const value = new Uint8Array(1000);
    const bytes = fromLatin1(key);
    keyspace.setString(bytes, 0, bytes.length, value, 0, value.length, 0);
  };
  for (let i = 0; i < 5000; i++) set(`{one}:${i}`);
  let laterMs = 0;
  let slots = '0-16383';
  const survey = new SlotSurvey(keyspace, indexes, () => performance.now() + laterMs);
  const known = () => poll(survey, slots);
  const { bytes, memoryBytes } = await known();
  const slot = slotOfKey(fromLatin1('{one}'), 0, 5);
  expect(Math.abs(bytes[slot] / memoryBytes - 1)).toBeLessThan(0.1);
  let [count, size] = [5000, bytes[slot]];
  const grow = (keys: number): void => {
    for (const end = count + keys; count < end; count++) set(`{one}:${count}`);
  };
  for (const outdate of [() => (laterMs += 600_000), () => (slots = '0-9999'), () => grow(1000)]) {
    grow(200);
    expect((await known()).bytes[slot]).toBe(size);
    outdate();
    const { bytes: measured } = await known();
    expect(measured[slot]).toBeGreaterThan(size * 1.02);
    expect(measured[slot]).toBeGreaterThan(bytes[slot] * (count / 5000) * 0.95);
    size = measured[slot];
  }
});
