import { setImmediate as settle } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { Log } from '#node/log/log.ts';
import { openLog } from '#node/log/open.ts';
import { SimulatedDisk } from '#node/log/testing/simulated-disk.ts';

/** A segment holds five entries. */
const SEGMENT_BYTES = 64 * 1024;
const PAYLOAD_BYTES = 11_000;

function open(disk: SimulatedDisk): Log {
  return openLog({
    directory: '/log',
    files: disk,
    segmentBytes: SEGMENT_BYTES,
    reserveBytes: 0,
    idleMarkMs: 0,
    onPersisted: () => {},
    onFailed: (error) => expect.fail(error.message),
  }).log;
}

async function persist(log: Log, term: number, request: Partial<Persist>): Promise<void> {
  const hardState = { term, vote: '', commit: 0 };
  log.persist({ seq: 1, hardState, restart: null, truncateFrom: null, entries: [], ...request });
  await settle();
}

async function append(
  log: Log,
  from: number,
  to: number,
  term = 1,
  bytes = PAYLOAD_BYTES,
): Promise<void> {
  for (let index = from; index <= to; index++) {
    const payload = new Uint8Array(bytes).fill(index);
    await persist(log, term, { truncateFrom: index, entries: [{ index, term, kind: 2, payload }] });
  }
}

/** Returns a log with entries 1 to 30 that retains everything. */
async function filled(): Promise<{ disk: SimulatedDisk; log: Log }> {
  const disk = new SimulatedDisk();
  const log = open(disk);
  onTestFinished(() => log.close());
  log.retain(1 << 20, 0);
  await append(log, 1, 30);
  return { disk, log };
}

/** Reads the feed from its start, and returns the term of each entry. */
async function termsOf(log: Log): Promise<number[]> {
  const terms: number[] = [];
  for (let from = log.firstRetainedIndex; from <= log.lastIndex;) {
    const entries = await log.readRetained(from, Infinity, 1 << 20);
    expect(entries.length).toBeGreaterThan(0);
    for (const { index, term, payload } of entries) {
      expect([index, payload.at(-1)]).toEqual([from, from]);
      terms.push(term);
      from++;
    }
  }
  return terms;
}

function retainedFiles(disk: SimulatedDisk): string[] {
  return disk
    .list('/log')
    .filter((name) => name.startsWith('retained'))
    .sort();
}

test('dropped entries stay readable after reopening, without those that were truncated', async () => {
  const { disk, log } = await filled();
  await append(log, 13, 30, 2);
  log.dropBefore(30);
  const terms = Array.from({ length: 30 }, (_, i) => (i < 12 ? 1 : 2));
  expect(await termsOf(log)).toEqual(terms);
  await log.close();
  const again = open(disk);
  expect(again.firstIndex).toBeGreaterThan(25);
  expect(await termsOf(again)).toEqual(terms);
});

test('the oldest segments are released down to the limit, and all at a limit of 0', async () => {
  const { disk, log } = await filled();
  log.dropBefore(30);
  log.retain(SEGMENT_BYTES + 1, 0);
  expect(await termsOf(log)).toHaveLength(15);
  expect(await log.readRetained(15, 16, 0)).toEqual([]);
  log.retain(0, 0);
  await settle();
  expect(retainedFiles(disk)).toEqual([]);
});

test('retained segments count as free space, and only as many as needed are released for it', async () => {
  const { log } = await filled();
  const { freeBytes, diskFreeBytes } = log;
  log.dropBefore(30);
  const { retainedBytes } = log;
  expect(log.freeBytes).toBeGreaterThanOrEqual(freeBytes + 5 * SEGMENT_BYTES);
  log.retain(1 << 20, diskFreeBytes);
  log.retain(1 << 20, diskFreeBytes);
  expect(log.retainedBytes).toBe(3 * SEGMENT_BYTES);
  expect(log.diskFreeBytes).toBe(diskFreeBytes + retainedBytes);
});

test('writes continue on a disk that is smaller than the retention limit', async () => {
  const { disk, log } = await filled();
  disk.capacityBytes = 12 * SEGMENT_BYTES;
  for (let index = 31; index <= 150; index++) {
    log.dropBefore(index - 5);
    log.retain(1 << 30, 0);
    await append(log, index, index);
    expect([log.lastIndex, log.full]).toEqual([index, false]);
  }
  expect(log.retainedBytes).toBeGreaterThan(0);
});

test('recovery does not read retained entries, and damage only shortens the feed', async () => {
  const { disk, log } = await filled();
  log.dropBefore(30);
  await log.close();
  const names = retainedFiles(disk);
  disk.bytes(`/log/${names[1]}`)[20] ^= 1;
  disk.bytes(`/log/${names[2]}`)[30_000] ^= 1;
  const again = open(disk);
  expect(again.firstRetainedIndex).toBe(11);
  await expect(again.readRetained(11, 12, 0)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  expect(await termsOf(again)).toHaveLength(15);
});

test('a power failure during retention and a log restart never joins two histories', async () => {
  const { disk, log } = await filled();
  disk.eager = false;
  log.dropBefore(30);
  // The snapshot ends at the index of the last retained entry, but in another term.
  await persist(log, 2, { restart: { index: 25, term: 2 } });
  for (let seed = 1; disk.step(); seed++) {
    await settle();
    const again = open(disk.clone().powerCut(new Prng(seed)));
    expect(await termsOf(again), `seed ${seed}`).toHaveLength(again.lastIndex === 30 ? 30 : 0);
    await again.close();
  }
  disk.eager = true;
  expect(log.firstRetainedIndex).toBe(26);
});

test.each([10, 1000, 4100, 11_000])(
  'fillers do not displace retained entries of %i bytes',
  async (bytes) => {
    const counts: number[] = [];
    for (const sectorBytes of [512, 4096]) {
      const log = open(Object.assign(new SimulatedDisk(), { sectorBytes }));
      onTestFinished(() => log.close());
      log.retain(Infinity, 0);
      await append(log, 1, 600, 1, bytes);
      log.dropBefore(600);
      log.retain(2 * SEGMENT_BYTES, 0);
      expect(log.firstRetainedIndex).toBeGreaterThan(1);
      counts.push(log.firstIndex - log.firstRetainedIndex);
    }
    // Headers take an eighth of such small segments.
    expect(counts[1]).toBeGreaterThanOrEqual((7 / 8) * counts[0]);
  },
);
