/** Measures false positives, and checks filters at the limits of size and work. */
import { expect, test, vi } from 'vitest';
import { Engine } from '#engine/commands/testing/engine.ts';
import { fileOf, load } from '#storage/snapshot/testing/file.ts';

vi.setConfig({ testTimeout: 120_000 });

const ITEMS = 100_000;
const PROBES = 1_000_000;
const BATCH = 10_000;

/** Sends `count` items with this prefix, and returns the number of replies that are 1. */
function countOnes(engine: Engine, command: string, prefix: string, count: number): number {
  let ones = 0;
  for (let first = 0; first < count; first += BATCH) {
    const items = Array.from({ length: BATCH }, (_, i) => `${prefix}${first + i}`);
    ones += engine.call(command, 'k', ...items).split(':1').length - 1;
  }
  return ones;
}

// The first layer of a scaling filter has half the requested rate, and the rates of all layers add up to it.
test.each([
  [0.01, `${ITEMS} NONSCALING`, 1],
  [0.001, `${ITEMS} NONSCALING`, 1],
  [0.01, `${ITEMS}`, 0.5],
  [0.001, `${ITEMS}`, 0.5],
  [0.01, '1000', 1],
  [0.001, '1000', 1],
])('a filter with error rate %f and capacity %s has %f times that rate', (rate, options, share) => {
  const engine = new Engine();
  engine.call('BF.RESERVE', 'k', String(rate), ...options.split(' '));
  countOnes(engine, 'BF.MADD', 'present:', ITEMS);
  expect(countOnes(engine, 'BF.MEXISTS', 'present:', ITEMS)).toBe(ITEMS);
  const measured = countOnes(engine, 'BF.MEXISTS', 'absent:', PROBES) / PROBES;
  process.stdout.write(`error rate ${rate}, capacity ${options}: measured ${measured}\n`);
  expect(measured / (rate * share)).toBeGreaterThan(0.85);
  expect(measured / (rate * share)).toBeLessThan(1.15);
});

test('a filter of 260 MiB is written to a snapshot and freed in steps', () => {
  const engine = new Engine();
  const { keyspace } = engine;
  engine.call('SET', '{k}other', 'keeps the table of the slot');
  const emptyBytes = keyspace.heldBytes;
  engine.call('BF.RESERVE', 'k', '0.01', '200000000');
  countOnes(engine, 'BF.MADD', 'present:', ITEMS);
  expect(countOnes(engine, 'BF.MEXISTS', 'present:', ITEMS)).toBe(ITEMS);
  const usage = Number(engine.call('MEMORY', 'USAGE', 'k').slice(1));
  expect(usage).toBeGreaterThan(240 * 2 ** 20);
  expect(usage / keyspace.heldBytes).toBeCloseTo(1, 1);
  expect(load(fileOf(keyspace)).driver.keyspace.digest()).toBe(keyspace.digest());
  engine.call('DEL', 'k');
  keyspace.committed(1);
  let steps = 0;
  while (keyspace.freeSlice(1000)) steps++;
  expect(steps).toBeGreaterThan(200);
  expect(keyspace.heldBytes).toBe(emptyBytes);
});

test('a command that would read too many bits is refused', () => {
  const engine = new Engine();
  engine.call('BF.INSERT', 'k', 'ERROR', '1e-300', 'ITEMS', 'a');
  const items = Array<string>(BATCH).fill('a');
  expect(engine.call('BF.MEXISTS', 'k', ...items)).toMatch(/^-ERR too many items/);
  expect(engine.call('BF.MADD', 'k', ...items)).toMatch(/:0\r\n-ERR too many items.*\r\n$/);
});
