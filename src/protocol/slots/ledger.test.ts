import { describe, expect, test } from 'vitest';
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import { encodeMigrationEntry, encodePiece, type MigrationEntry } from './entries.ts';
import { Ledger } from './ledger.ts';
import { epochOf, ownsAll, withoutSpan, withSpan } from './spans.ts';

/** Creates a ledger with a fake keyspace that records each call. */
function setUp(...ranges: AssignedRange[]) {
  const owned = {
    ranges: ranges as readonly AssignedRange[],
    retired: false,
    apply(next: readonly AssignedRange[]): void {
      owned.ranges = next;
    },
  };
  const done: string[] = [];
  const ledger = new Ledger(owned, {
    staged: {
      apply: (bytes, start, end) => done.push(`apply ${bytes.subarray(start, end).join()}`),
      adopt: (first, last) => done.push(`take ${first}-${last}`),
      drop: (first, last) => done.push(`drop ${first}-${last}`),
    },
    dropSlots: (first, last) => done.push(`give away ${first}-${last}`),
  });
  const apply = (entry: MigrationEntry): number => ledger.apply(encodeMigrationEntry(entry));
  return { owned, done, ledger, apply };
}

const START = { op: 'start', number: 1, first: 10, last: 19, to: '0002' } as const;
const IMPORT = { op: 'import', from: '0001', number: 1, first: 10, last: 19, epoch: 4 } as const;
const NAME = { from: '0001', number: 1 } as const;

describe('at the source', () => {
  test('slots are given up only when the release is applied', () => {
    const { owned, done, ledger, apply } = setUp({ first: 0, last: 99, epoch: 3 });
    apply(START);
    expect([owned.ranges.length, done, ledger.leaving.get(1)?.epoch]).toEqual([1, [], 3]);
    apply({ op: 'release', number: 1 });
    expect(owned.ranges).toEqual([
      { first: 0, last: 9, epoch: 3 },
      { first: 20, last: 99, epoch: 3 },
    ]);
    expect(done).toEqual(['give away 10-19']);
  });

  test('the first decision is final', () => {
    const { owned, done, ledger, apply } = setUp({ first: 0, last: 99, epoch: 3 });
    apply(START);
    apply({ op: 'abort', number: 1 });
    apply({ op: 'release', number: 1 });
    expect([owned.ranges.length, done, ledger.leaving.get(1)?.outcome]).toEqual([1, [], 'aborted']);
  });

  test('a start for unowned or already migrating slots has no effect but consumes its number', () => {
    const { ledger, apply } = setUp(
      { first: 0, last: 15, epoch: 1 },
      { first: 30, last: 60, epoch: 1 },
    );
    apply(START);
    expect([ledger.leaving.size, ledger.nextNumber]).toEqual([0, 2]);
    apply({ ...START, number: 2, first: 30, last: 40 });
    apply({ ...START, number: 3, first: 40, last: 50 });
    expect([...ledger.leaving.keys()]).toEqual([2]);
  });

  test('an undecided migration cannot be forgotten', () => {
    const { ledger, apply } = setUp({ first: 0, last: 99, epoch: 3 });
    apply(START);
    apply({ op: 'forget', number: 1 });
    expect(ledger.leaving.size).toBe(1);
    apply({ op: 'abort', number: 1 });
    apply({ op: 'forget', number: 1 });
    expect(ledger.leaving.size).toBe(0);
  });
});

describe('at the target', () => {
  test('keys are staged until the shard owns the slots, at the next epoch', () => {
    const { owned, done, apply, ledger } = setUp({ first: 20, last: 29, epoch: 5 });
    apply(IMPORT);
    ledger.applyPiece(
      encodePiece({ ...NAME, piece: 1, endsEffect: true, bytes: new Uint8Array([7]) }),
    );
    apply({ op: 'prepared', ...NAME, shardTimeMs: 1234 });
    expect(owned.ranges.length).toBe(1);
    expect(apply({ op: 'own', ...NAME })).toBe(1234);
    expect(owned.ranges).toEqual([{ first: 10, last: 29, epoch: 5 }]);
    expect(done).toEqual(['apply 7', 'take 10-19']);
  });

  test('pieces are accepted once and in order, and applied when their effects are complete', () => {
    const { done, apply, ledger } = setUp();
    apply(IMPORT);
    const give = (piece: number, isWhole: boolean): void =>
      ledger.applyPiece(
        encodePiece({ ...NAME, piece, endsEffect: isWhole, bytes: new Uint8Array([piece, piece]) }),
      );
    give(2, true);
    give(1, false);
    give(1, true);
    expect(done).toEqual([]);
    give(2, true);
    expect(done).toEqual(['apply 1,1,2,2']);
    apply({ op: 'drop', ...NAME });
    give(3, true);
    expect(done).toEqual(['apply 1,1,2,2', 'drop 10-19']);
  });

  test('an import of owned or already importing slots has no effect', () => {
    const { apply, ledger } = setUp({ first: 19, last: 29, epoch: 5 });
    apply(IMPORT);
    expect(ledger.coming.size).toBe(0);
    apply({ ...IMPORT, last: 15 });
    apply({ ...IMPORT, from: '0003', first: 15, last: 16 });
    expect([...ledger.coming.keys()]).toEqual(['0001/1']);
  });

  test('only a shard without slots can retire, and it then accepts no imports', () => {
    const { owned, apply, ledger } = setUp({ first: 0, last: 5, epoch: 1 });
    apply({ op: 'retire' });
    expect(ledger.retired).toBe(false);
    owned.ranges = [];
    apply({ op: 'retire' });
    apply(IMPORT);
    expect([ledger.retired, ledger.coming.size]).toEqual([true, 0]);
  });
});

describe('after a forced recovery with one member', () => {
  const slots = [{ first: 0, last: 59, epoch: 9 }];

  test('the shard owns the given slots except those it released, and drops the other keys', () => {
    const { owned, done, ledger, apply } = setUp({ first: 0, last: 99, epoch: 3 });
    apply(START);
    apply({ op: 'release', number: 1 });
    apply({ ...START, number: 2, first: 30, last: 39 });
    apply({ op: 'remainder', number: 1000, slots });
    expect(owned.ranges).toEqual([
      { first: 0, last: 9, epoch: 9 },
      { first: 20, last: 59, epoch: 9 },
    ]);
    expect(done).toEqual(['give away 10-19', 'give away 60-99']);
    expect(ledger.nextNumber).toBe(1000);
    // The target has not yet been informed of these outcomes.
    expect([...ledger.leaving.keys()]).toEqual([1, 2]);
  });

  test('an import is kept if the shard is given all its slots, and dropped otherwise', () => {
    const { owned, done, ledger, apply } = setUp({ first: 0, last: 9, epoch: 3 });
    apply(IMPORT);
    apply({ op: 'prepared', ...NAME, shardTimeMs: 1 });
    apply({ ...IMPORT, number: 2, first: 50, last: 69 });
    apply({ op: 'remainder', number: 1000, slots });
    expect([owned.ranges, ledger.coming.size]).toEqual([slots, 0]);
    expect(done).toEqual(['take 10-19', 'drop 50-69']);
  });
});

test('a snapshot contains the migrations that are not forgotten', () => {
  const { ledger, apply } = setUp({ first: 0, last: 99, epoch: 3 });
  expect(ledger.encode().length).toBe(0);
  apply(START);
  apply({ op: 'release', number: 1 });
  apply({ ...START, number: 2, first: 30, last: 30 });
  const other = setUp().ledger;
  other.load(ledger.encode());
  expect([...other.leaving]).toEqual([...ledger.leaving]);
  expect(other.nextNumber).toBe(3);
});

test('slots can be removed from and added to ranges', () => {
  const ranges = [
    { first: 0, last: 9, epoch: 1 },
    { first: 10, last: 20, epoch: 2 },
  ];
  expect(ownsAll(ranges, 5, 15)).toBe(true);
  expect(ownsAll(ranges, 15, 21)).toBe(false);
  expect(epochOf(ranges, 0, 10)).toBe(2);
  const left = withoutSpan(ranges, 5, 12);
  expect(left).toEqual([
    { first: 0, last: 4, epoch: 1 },
    { first: 13, last: 20, epoch: 2 },
  ]);
  expect(withSpan(left, { first: 5, last: 12, epoch: 2 })).toEqual([
    { first: 0, last: 4, epoch: 1 },
    { first: 5, last: 20, epoch: 2 },
  ]);
});
