import { expect, test } from 'vitest';
import { ByteWriter, hex, text, utf8 } from '#base/bytes.ts';
import { encodeMigrationEntry } from '#protocol/slots/entries.ts';
import { type Entry, ENTRY_NOOP, FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { encodeFrames, FrameCursor, positionOf } from './frames.ts';
import {
  encodeEffects,
  encodeOwnership,
  FIRST_PART,
  KIND_EFFECTS,
  KIND_MIGRATION,
  KIND_OWNERSHIP,
  KIND_SETTINGS,
  LAST_PART,
} from './payload.ts';
import { ShardTracker } from './shard-tracker.ts';

type Content = Pick<Entry, 'kind' | 'payload'>;

const NOOP: Content = { kind: ENTRY_NOOP, payload: new Uint8Array(0) };

function effects(content: string, flags = FIRST_PART | LAST_PART, timeMs = 1): Content {
  const writer = new ByteWriter();
  encodeEffects(writer, timeMs, flags, utf8(content), 0, content.length);
  return { kind: KIND_EFFECTS, payload: writer.copy() };
}

function migration(entry: Parameters<typeof encodeMigrationEntry>[0]): Content {
  return { kind: KIND_MIGRATION, payload: encodeMigrationEntry(entry) };
}

function append(tracker: ShardTracker, ...contents: Content[]): void {
  for (const content of contents) tracker.apply({ index: tracker.index + 1, term: 1, ...content });
}

function unitsOf(...contents: Content[]): string[] {
  const units: string[] = [];
  const tracker = new ShardTracker({
    sink: {
      effects: (bytes, start, end) => void units.push(text(bytes, start, end)),
      skipped: () => void units.push('(skipped)'),
    },
  });
  append(tracker, ...contents);
  return units;
}

test('frames keep their stored format, and settings have no payload', () => {
  const frames = encodeFrames([{ index: 1, term: 2, kind: KIND_SETTINGS, payload: utf8('hash') }]);
  expect(hex(frames)).toBe('0000000003000000000000f03f0000000000000040');
});

test('a cursor returns an entry with its time and a position that depends on its payload', () => {
  const entry = { index: 2 ** 40, term: 2 ** 52, ...effects('a', 3, 1234) };
  const cursor = new FrameCursor(encodeFrames([entry]));
  expect([cursor.next(), cursor.next()]).toEqual([true, false]);
  expect(cursor).toMatchObject({ ...entry, timeMs: 1234 });
  expect(cursor.position()).toEqual(positionOf(entry));
  expect(cursor.position()).not.toEqual(positionOf({ ...entry, ...effects('b', 3, 1234) }));
});

test('a cursor refuses truncated frames and gaps', () => {
  const frames = encodeFrames([1, 3].map((index) => ({ index, term: 1, ...effects('abc') })));
  for (let length = 1; length < frames.length / 2; length++) {
    expect(() => new FrameCursor(frames.subarray(0, length)).next()).toThrow('truncated');
  }
  const cursor = new FrameCursor(frames);
  cursor.next();
  expect(() => cursor.next()).toThrow('entry 3 follows entry 1');
});

test('a unit is delivered with its last part, and discarded if another entry interrupts it', () => {
  const [first, middle, last] = [
    effects('a', FIRST_PART),
    effects('b', 0),
    effects('c', LAST_PART),
  ];
  expect(unitsOf(first, middle)).toEqual([]);
  expect(unitsOf(first, middle, last)).toEqual(['abc']);
  expect(unitsOf(first, middle, first, last)).toEqual(['ac']);
  expect(unitsOf(first, NOOP, last)).toEqual(['(skipped)']);
  expect(unitsOf(first, effects('x'), last)).toEqual(['x', '(skipped)']);
});

test('a tracker follows slots, open migrations and shard time, also from a snapshot', () => {
  const before = new ShardTracker();
  const ownership = encodeOwnership([{ first: 0, last: 9, epoch: 1 }]);
  append(before, { kind: KIND_OWNERSHIP, payload: ownership });
  append(before, migration({ op: 'start', number: 1, first: 0, last: 9, to: 'b' }));
  const migrations = before.ledger.encode();
  const tracker = new ShardTracker({
    start: { index: 2, shardTimeMs: 50, ownership, migrations, formatLevel: 4 },
  });
  append(tracker, migration({ op: 'release', number: 1 }), effects(''));
  expect(tracker).toMatchObject({ slots: [], shardTimeMs: 50 });
  const id = { from: 'b', number: 7 };
  append(tracker, migration({ op: 'import', ...id, first: 20, last: 29, epoch: 3 }));
  expect([...tracker.ledger.coming.keys()]).toEqual(['b/7']);
  append(
    tracker,
    migration({ op: 'prepared', ...id, shardTimeMs: 90 }),
    migration({ op: 'own', ...id }),
  );
  expect(tracker).toMatchObject({ slots: [{ first: 20, last: 29, epoch: 4 }], shardTimeMs: 90 });
});

test('a tracker stops at an unknown format level and does not skip it', () => {
  const tracker = new ShardTracker();
  expect(() => append(tracker, { ...NOOP, kind: (FORMAT_LEVEL + 1) << 4 })).toThrow('format level');
  expect(() => tracker.apply({ index: 2, term: 1, ...NOOP })).toThrow('entry 2 follows entry 0');
});
