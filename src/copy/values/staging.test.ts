import { expect, test } from 'vitest';
import { slotOfKey } from '#base/slot.ts';
import { stagingKeyOf } from './staging.ts';

const slotOf = (name: string): number => slotOfKey(Buffer.from(name, 'latin1'), 0, name.length);

test('each key has its own staging key in the same slot', () => {
  const names = ['', 'a', '{a}1', '{a}2', '{}a', 'a}{', '\xff\x00'];
  const staged = names.map((name) => stagingKeyOf({ database: 0, name }).name);
  expect(staged.map(slotOf)).toEqual(names.map(slotOf));
  expect(new Set(staged).size).toBe(names.length);
});
