import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { decideCaptures } from './decide.ts';

const MIB = 2 ** 20;
const ORDERS = {
  name: 'orders',
  prefixes: [],
  ops: [],
  values: 'Both',
  groups: [],
  partitions: 1,
  maxBytes: '32Mi',
  maxValueBytes: '16Ki',
  whenFull: 'Gap',
} as const;

test.each([
  [
    { maxBytes: '3Mi', partitions: 4 },
    /^changeCaptures\[orders\]\.maxBytes is 3Mi, .* at least 4Mi/,
  ],
  [{ maxValueBytes: '2Mi' }, /^changeCaptures\[orders\]\.maxValueBytes is 2Mi, .* 1Mi/],
  [{ maxBytes: '101Mi' }, /^changeCaptures: .* 101Mi, .* half of the 200Mi/],
])('%o is rejected with the field and the reason', (change, message) => {
  const { captures, errors } = decideCaptures([{ ...ORDERS, ...change }], [], 200 * MIB);
  expect(captures).toEqual([]);
  expect(errors).toEqual([expect.stringMatching(message)]);
});

test('the order of prefixes, ops and groups does not change the definition', () => {
  const one = { ...ORDERS, prefixes: ['a', 'b'], ops: ['set', 'del'], groups: ['x', 'y'] } as const;
  const other = {
    ...ORDERS,
    prefixes: ['b', 'a'],
    ops: ['del', 'set'],
    groups: ['y', 'x'],
  } as const;
  expect(decideCaptures([one], [], Infinity)).toEqual(decideCaptures([other], [], Infinity));
});

test(`after any series of specs, the captures fit, and only the spec removes one (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  let applied = decideCaptures([], [], 200 * MIB).captures;
  for (let step = 0; step < 2000; step++) {
    const asked = ['a', 'b', 'c']
      .filter(() => random.below(4) > 0)
      .map((name) => ({
        ...ORDERS,
        name,
        maxBytes: `${random.below(70_000)}Ki`,
        maxValueBytes: `${random.below(1200)}Ki`,
      }));
    const { captures, errors } = decideCaptures(asked, applied, 200 * MIB);
    const names = captures.map(({ name }) => name);
    expect(captures.reduce((sum, { maxBytes }) => sum + maxBytes, 0)).toBeLessThanOrEqual(
      100 * MIB,
    );
    for (const { name } of applied)
      expect(names.includes(name)).toBe(asked.some((one) => one.name === name));
    expect(errors.length > 0 || names.length === asked.length).toBe(true);
    applied = captures;
  }
});

const { maxBytes: _size, whenFull: _response, ...PLAIN } = ORDERS;

test('a new capture refuses writes when it is full, and its size follows the memory', () => {
  let applied = decideCaptures([], [], 0).captures;
  const sizes = [200, 800, 8000, 400, 40].map((memoryMib) => {
    const { captures, errors } = decideCaptures([PLAIN], applied, memoryMib * MIB);
    expect([captures[0].whenFull, errors]).toEqual(['Refuse', []]);
    applied = captures;
    return captures[0].maxBytes / MIB;
  });
  expect(sizes).toEqual([32, 100, 1000, 50, 20]);
});

test('default sizes share the room that explicit sizes leave', () => {
  const asked = [
    { ...ORDERS, maxBytes: '60Mi' },
    { ...PLAIN, name: 'a' },
    { ...PLAIN, name: 'b' },
  ];
  const { captures } = decideCaptures(asked, [], 200 * MIB);
  expect(captures.map(({ maxBytes }) => maxBytes / MIB)).toEqual([60, 20, 20]);
});

test('an applied capture keeps the values that its manifest omits', () => {
  const stored = decideCaptures([ORDERS], [], 800 * MIB);
  expect(JSON.stringify(decideCaptures([PLAIN], stored.captures, 800 * MIB))).toBe(
    JSON.stringify(stored),
  );
});
