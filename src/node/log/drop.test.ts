import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { Log } from './log.ts';
import { openLog } from './open.ts';
import type { LogOptions, RecoveredLog } from './options.ts';
import { SimulatedDisk, systemError } from './testing/simulated-disk.ts';

const DIRECTORY = '/log';
const SEGMENT_BYTES = 64 * 1024;
const PAYLOAD_BYTES = 10_000;

interface Opened {
  log: Log;
  recovered: RecoveredLog;
  persisted: number[];
  failures: Error[];
}

function open(disk: SimulatedDisk, options: Partial<LogOptions> = {}): Opened {
  const persisted: number[] = [];
  const failures: Error[] = [];
  const opened = openLog({
    directory: DIRECTORY,
    files: disk,
    segmentBytes: SEGMENT_BYTES,
    reserveBytes: 0,
    idleMarkMs: 0,
    onPersisted: (seq) => persisted.push(seq),
    onFailed: (error) => failures.push(error),
    ...options,
  });
  return { ...opened, persisted, failures };
}

function entry(index: number, term = 1, payloadBytes = PAYLOAD_BYTES): Entry {
  return { index, term, kind: 2, payload: new Uint8Array(payloadBytes).fill(index) };
}

function request(seq: number, entries: Entry[], rest: Partial<Persist> = {}): Persist {
  return { seq, hardState: null, restart: null, truncateFrom: null, entries, ...rest };
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Appends entries [from, to] of `term`, each in its own request and batch. */
async function append(log: Log, from: number, to: number, term = 1): Promise<void> {
  for (let index = from; index <= to; index++) {
    const hardState = { term, vote: '', commit: 0 };
    log.persist(request(index, [entry(index, term)], { hardState }));
    await settle();
  }
}

function segmentsOf(disk: SimulatedDisk): string[] {
  return disk
    .list(DIRECTORY)
    .filter((name) => name.startsWith('segment') || name.startsWith('spare'))
    .sort();
}

test('dropBefore removes entire segments below the index, and the rest is readable, also after reopening', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 14, 1);
  await append(log, 15, 30, 2);
  const segments = log.statistics.segments;
  log.dropBefore(1);
  expect(log.statistics.segments).toBe(segments);
  log.dropBefore(20);
  const { firstIndex } = log;
  expect(firstIndex).toBeGreaterThan(14);
  expect(firstIndex).toBeLessThanOrEqual(20);
  expect(log.statistics.segments).toBeLessThan(segments);
  const rest = Array.from({ length: 31 - firstIndex }, (_, i) => entry(firstIndex + i, 2));
  expect(log.read(firstIndex, 100, 1e6)).toEqual(rest);
  expect(log.read(firstIndex - 1, 100, 1e6)).toEqual([]);
  await append(log, 31, 33, 2);
  await log.close();
  const again = open(disk);
  expect(again.recovered).toMatchObject({
    firstIndex,
    lastIndex: 33,
    termBefore: firstIndex === 15 ? 1 : 2,
    terms: [{ from: firstIndex, term: 2 }],
  });
  expect(again.log.read(firstIndex, 31, 1e6)).toEqual(rest);
});

test('the active segment is kept even if none of its entries is needed', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 14, 3);
  log.dropBefore(1000);
  expect(log.statistics.segments).toBe(1);
  expect(log.lastIndex).toBe(14);
  const { firstIndex } = log;
  await log.close();
  expect(open(disk).recovered).toMatchObject({
    firstIndex,
    lastIndex: 14,
    termBefore: 3,
    terms: firstIndex === 15 ? [] : [{ from: firstIndex, term: 3 }],
  });
});

test('the first index and the terms survive reopening after any truncations and drops', async () => {
  for (const seed of seeds(40)) {
    const random = new Prng(seed);
    const disk = new SimulatedDisk();
    const { log } = open(disk);
    let term = 1;
    let last = 0;
    let kept = 1;
    for (let seq = 1; seq <= 40; seq++) {
      let truncateFrom: number | null = null;
      if (random.chance(0.3)) {
        term++;
        truncateFrom = kept + random.below(last - kept + 2);
        last = Math.min(last, truncateFrom - 1);
      }
      const entries: Entry[] = [];
      for (let count = random.below(4); count > 0; count--) {
        entries.push(entry(++last, term, random.below(15_000)));
      }
      log.persist(
        request(seq, entries, { truncateFrom, hardState: { term, vote: '', commit: 0 } }),
      );
      await settle();
      if (random.chance(0.2)) {
        kept += random.below(last - kept + 2);
        log.dropBefore(kept);
      }
      expect(log.firstIndex, `seed ${seed}`).toBeLessThanOrEqual(kept);
    }
    await settle();
    const { firstIndex, lastIndex } = log;
    const entries = log.read(firstIndex, lastIndex + 1, 1e9);
    await log.close();
    const { log: second, recovered } = open(disk);
    expect(recovered, `seed ${seed}`).toMatchObject({ firstIndex, lastIndex: last });
    expect(second.read(firstIndex, last + 1, 1e9), `seed ${seed}`).toEqual(entries);
    // The third open reads the tail that the second open copied.
    await second.close();
    const third = open(disk).recovered;
    expect(third, `seed ${seed}`).toEqual(recovered);
  }
});

test('a truncation below the oldest remaining batch supplies the preceding term', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 4, 1);
  await append(log, 5, 14, 2);
  const hardState = { term: 3, vote: '', commit: 0 };
  // Entries from 5 on are obsolete in every segment. Entry 4 is the last valid one.
  log.persist(request(15, [], { truncateFrom: 5, hardState }));
  await settle();
  log.dropBefore(5);
  await append(log, 5, 5, 3);
  expect(log.statistics.segments).toBe(1);
  await log.close();
  expect(open(disk).recovered).toMatchObject({
    firstIndex: 5,
    lastIndex: 5,
    termBefore: 1,
    terms: [{ from: 5, term: 3 }],
  });
});

test('segments are removed one at a time, oldest first, so a power cut at any step leaves no gap', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 30);
  const { segments } = log.statistics;
  disk.eager = false;
  log.dropBefore(31);
  const { firstIndex } = log;
  const found = new Set<number>();
  for (let more = true; more;) {
    for (let seed = 0; seed < 20; seed++) {
      const after = disk.clone().powerCut(new Prng(seed));
      const { recovered } = open(after);
      expect(recovered.lastIndex).toBe(30);
      found.add(recovered.firstIndex);
    }
    more = disk.step();
    await settle();
  }
  const last = open(disk.clone()).recovered;
  expect(last.firstIndex).toBe(firstIndex);
  expect(found.size).toBe(segments);
});

test('a dropped segment is recycled without zero-filling, and its old batches are ignored', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 12);
  await settle();
  const operations: string[] = [];
  disk.fault = (operation) => {
    operations.push(operation);
    return null;
  };
  let last = 12;
  for (let round = 0; round < 12; round++) {
    await append(log, last + 1, last + 6);
    last += 6;
    log.dropBefore(last - 6);
    await settle();
    const expected = [];
    for (let index = log.firstIndex; index <= last; index++) expected.push(entry(index));
    // A crash at this point leaves a tail segment with old batches after the end of the log.
    const { recovered, log: other } = open(disk.clone());
    expect(recovered).toMatchObject({ firstIndex: log.firstIndex, lastIndex: last, cutBytes: 0 });
    expect(other.read(log.firstIndex, last + 1, 1e9)).toEqual(expected);
  }
  expect(log.statistics.recycledSegments).toBeGreaterThan(8);
  // Expect one header write for each recycled segment, and one zero-filled segment at the start.
  expect(operations.filter((name) => name === 'write').length).toBeLessThan(20);
  expect(segmentsOf(disk).length).toBeLessThanOrEqual(6);
  await log.close();
});

test('in a recycled segment, a torn batch is truncated and a damaged batch below a sync mark is corruption', async () => {
  const disk = new SimulatedDisk();
  const { log } = open(disk);
  await append(log, 1, 24);
  log.dropBefore(20);
  await append(log, 25, 44);
  expect(log.statistics.recycledSegments).toBeGreaterThan(1);
  const payload = Buffer.alloc(PAYLOAD_BYTES, 44);
  const offsetIn = (name: string): number =>
    Buffer.from(disk.clone().bytes(`${DIRECTORY}/${name}`)).indexOf(payload);
  const name = segmentsOf(disk).find((candidate) => offsetIn(candidate) !== -1) ?? '';
  const file = `${DIRECTORY}/${name}`;
  const at = offsetIn(name) + 5000;
  const torn = disk.clone();
  torn.bytes(file)[at] ^= 1;
  expect(open(torn).recovered).toMatchObject({ lastIndex: 43 });
  log.idle();
  await settle();
  const damaged = disk.clone();
  damaged.bytes(file)[at] ^= 1;
  expect(() => open(damaged)).toThrow(expect.objectContaining({ code: 'LOG_CORRUPT', file }));
});

test.each([
  { segments: 20, waiting: 2 },
  { segments: 80, waiting: 5 },
  { segments: 1000, waiting: 8 },
])(
  'a disk with capacity for $segments segments keeps $waiting spare segments',
  async ({ segments, waiting }) => {
    const disk = new SimulatedDisk();
    disk.capacityBytes = segments * SEGMENT_BYTES;
    const { log } = open(disk);
    await append(log, 1, 70);
    log.dropBefore(70);
    await settle();
    expect(segmentsOf(disk).filter((name) => name.startsWith('spare'))).toHaveLength(waiting);
  },
);

test('spare segments are reused after reopening, unless their size differs', async () => {
  const disk = new SimulatedDisk();
  disk.capacityBytes = 32 * SEGMENT_BYTES;
  const { log } = open(disk);
  await append(log, 1, 60);
  log.dropBefore(60);
  await settle();
  const spares = (from: SimulatedDisk): string[] =>
    segmentsOf(from).filter((name) => name.startsWith('spare'));
  expect(spares(disk)).toHaveLength(2);
  await log.close();
  const again = open(disk.clone());
  await append(again.log, 61, 66);
  expect(again.log.statistics.recycledSegments).toBeGreaterThan(0);
  const other = disk.clone();
  open(other, { segmentBytes: 2 * SEGMENT_BYTES });
  expect(spares(other)).toEqual([]);
});

test('dropping segments on a full disk frees space instead of keeping spares', async () => {
  const disk = new SimulatedDisk();
  disk.capacityBytes = 6 * SEGMENT_BYTES;
  const { log, persisted, failures } = open(disk);
  for (let index = 1; index <= 40; index++) {
    const hardState = { term: 1, vote: '', commit: 0 };
    log.persist(request(index, [entry(index)], { hardState }));
    await settle();
  }
  expect(log.full).toBe(true);
  const held = persisted.length;
  expect(held).toBeLessThan(40);
  log.dropBefore(log.lastIndex);
  for (let i = 0; i < 20; i++) await settle();
  expect(persisted.length).toBeGreaterThan(held);
  expect(failures).toEqual([]);
  await log.close();
});

test('EMFILE postpones dropping segments, and EIO fails the log', async () => {
  const disk = new SimulatedDisk();
  disk.capacityBytes = 32 * SEGMENT_BYTES;
  const { log, failures } = open(disk);
  await append(log, 1, 30);
  await settle();
  let shortage = true;
  disk.fault = (operation) =>
    shortage && operation === 'syncDirectory' ? systemError('EMFILE', operation) : null;
  log.dropBefore(30);
  await settle();
  expect(segmentsOf(disk).length).toBeGreaterThan(4);
  shortage = false;
  while (segmentsOf(disk).length > 4) await new Promise((resolve) => setTimeout(resolve, 50));
  expect(failures).toEqual([]);
  await append(log, 31, 60);
  disk.fault = (operation) =>
    operation === 'syncDirectory' ? systemError('EIO', operation) : null;
  log.dropBefore(60);
  await settle();
  expect(failures).toMatchObject([{ code: 'EIO' }]);
  disk.fault = null;
  await log.close();
});
