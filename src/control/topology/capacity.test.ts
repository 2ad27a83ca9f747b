import { expect, test } from 'vitest';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import { wantedShards, whyTooFew, whyTooSmall } from './capacity.ts';

const MIB = 2 ** 20;

/** Returns shards that each use the given MiB out of 1000. */
function filled(...used: number[]) {
  return used.map((mebibytes) => ({ memoryBytes: mebibytes * MIB, maxmemoryBytes: 1000 * MIB }));
}

test('fewer shards or smaller members must hold all the data with 20% to spare', () => {
  expect(whyTooFew(filled(400, 400, 800), 2)).toBe('');
  expect(whyTooFew(filled(400, 400, 801), 2)).toBe(
    'with numShards 2, each shard needs 801 MiB for data, which exceeds 80% of maxmemory (1000 MiB); add memory, or delete data',
  );
  expect(whyTooSmall(filled(400, 100), 500 * MIB, false)).toBe('');
  expect(whyTooSmall(filled(401, 100), 500 * MIB, false)).toBe(
    'a shard needs 401 MiB for data, which exceeds 80% of maxmemory (500 MiB); add memory',
  );
});

test('with data tiering, fewer shards must also have memory for the data that cannot spill', () => {
  const tiered = (ineligible: number) =>
    filled(300, 300).map((one) => ({
      ...one,
      maxResidentBytes: 200 * MIB,
      ineligibleBytes: ineligible * MIB,
    }));
  expect(whyTooFew(tiered(80), 1)).toBe('');
  expect(whyTooFew(tiered(81), 1)).toContain(
    'needs up to 162 MiB of memory for data that cannot spill to disk, which exceeds 80% of the resident limit (200 MiB)',
  );
});

test('more shards are recommended above 70%, fewer if those would be at most half full, and the result is stable', () => {
  expect(wantedShards(filled(700, 700))).toBe(2);
  expect(wantedShards(filled(900, 700))).toBe(3);
  expect(wantedShards(filled(2800))).toBe(4);
  expect(wantedShards(filled(251, 250))).toBe(2);
  expect(wantedShards(filled(250, 250))).toBe(1);
  expect(wantedShards(filled(0, 0, 0))).toBe(1);
  expect(wantedShards([{ memoryBytes: 5 * MIB, maxmemoryBytes: 0 }])).toBe(1);
  for (let all = 25; all < 9000; all += 50) {
    for (let count = 1; count < 12; count++) {
      const of = (shards: number) => filled(...Array.from({ length: shards }, () => all / shards));
      const wanted = wantedShards(of(count));
      expect(wantedShards(of(wanted)), `${all} in ${count}`).toBe(wanted);
    }
  }
});

test('the memory that change captures reserve is not free', () => {
  const captures = [{ state: 'capturing', definition: { maxBytes: 500 * MIB } } as CaptureStatus];
  const captured = (...used: number[]) =>
    filled(...used).map((one) => ({ ...one, captures, reservedBytes: 500 * MIB }));
  expect(whyTooFew(captured(150, 150), 1)).toBe('');
  expect(whyTooFew(captured(150, 151), 1)).toContain(
    'needs 301 MiB for data and 500 MiB for change captures',
  );
  expect(whyTooSmall(captured(301), 1000 * MIB, false)).toContain('301 MiB for data and 500 MiB');
  expect(wantedShards(captured(350, 350))).toBe(2);
  expect(wantedShards(captured(351, 350))).toBe(3);
  // Events are within the reservation.
  const withBacklog = { ...captured(650)[0], reservedBytes: 200 * MIB };
  expect(wantedShards([withBacklog, withBacklog])).toBe(2);
});

test('with data tiering, only data that is known not to spill asks for more shards', () => {
  const tiered = (measured: number) =>
    filled(300, 300).map((one) => ({
      ...one,
      maxResidentBytes: 200 * MIB,
      ineligibleBytes: 190 * MIB,
      measuredIneligibleBytes: measured * MIB,
    }));
  expect(wantedShards(tiered(0))).toBe(2);
  expect(wantedShards(tiered(190))).toBe(3);
});
