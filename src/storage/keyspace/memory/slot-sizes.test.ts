import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { tableOf } from '#storage/keyspace/databases.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';

function slotOf(key: string): number {
  return tableOf(fromLatin1(key), 0, key.length);
}

test('each slot reports the size of its keys, and the sizes add up to the used memory', () => {
  const driver = new Driver('primary');
  for (let i = 0; i < 3000; i++) driver.set(`small:${i}`, 'x'.repeat(i % 300));
  for (let i = 0; i < 500; i++) driver.set(`{one}:${i}`, 'x'.repeat(2000));
  for (const type of LARGE_TYPES) makeLarge(driver, `large ${type}`, type, 3000);
  const sizes = driver.keyspace.measureSlots();
  let steps = 1;
  while (!sizes.step(100)) steps++;
  expect(steps).toBeGreaterThan(30);
  expect(sizes.measuredPercentage).toBe(100);
  const sum = sizes.bytes.reduce((all, size) => all + size, 0);
  expect(Math.abs(sum / driver.keyspace.memoryBytes - 1)).toBeLessThan(0.1);
  const one = sizes.bytes[slotOf('{one}:1')];
  expect(one).toBeGreaterThan(500 * 2000);
  expect(one).toBeLessThan(500 * 2600);
  const text = sizes.bytes[slotOf('large string')];
  expect(text).toBeGreaterThanOrEqual(3000 * 400);
});

test('measuring ends even if keys are added and deleted between steps', () => {
  const driver = new Driver('primary');
  for (let i = 0; i < 2000; i++) driver.set(`{one}:${i}`, 'x');
  const sizes = driver.keyspace.measureSlots();
  for (let i = 0; !sizes.step(10); i++) {
    driver.delete(`{one}:${i}`);
    driver.set(`{one}:new:${i}`, 'y'.repeat(i % 50));
    expect(i).toBeLessThan(SLOT_COUNT);
  }
  const one = sizes.bytes[slotOf('{one}:1')] / driver.keyspace.memoryBytes;
  expect(Math.abs(one - 1)).toBeLessThan(0.3);
});
