import {
  appendFileSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ChainWriter } from '#backup/archiver/chain-writer.ts';
import { TimelineCache } from '#backup/archiver/timeline-cache.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { type Chain, chainEndingAt, type ChainStart } from '#backup/timeline/chain.ts';
import { rangeName, rangesFolder } from '#backup/timeline/names.ts';
import { encodeFrames } from '#storage/feed/frames.ts';
import {
  EFFECTS_HEADER_BYTES,
  encodeDigest,
  KIND_CHECKPOINT,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_MIGRATION,
} from '#storage/feed/payload.ts';
import { ORIGIN } from '#storage/feed/position.ts';
import { encodeMigrationEntry } from '#protocol/slots/entries.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { Archive } from './archive.ts';
import { findCheckpoint } from './binding.ts';
import { lastRanges } from './listing.ts';
import { listClusterIds, loadTimeline } from './load.ts';
import { prune } from './maintenance.ts';
import { RangeBuilder } from './range-builder.ts';

type Content = Pick<Entry, 'kind' | 'payload'>;

const START: ChainStart = {
  clusterId: 'id',
  shard: '0001',
  number: 1,
  incarnation: 'first',
  reason: 'New',
  after: ORIGIN,
  absentUntilMs: 0,
};
const DAMAGED = { code: 'Damaged' };

let folder: string;
let archive: Archive;
let afterFirstRange: Chain;
/** Has ranges that begin at the indexes 1, 3 and 5. */
let chain: Chain;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-archive-'));
  archive = new Archive(new FolderStore(folder), { cluster: 'shop', clusterId: 'id' });
  await archive.createChain(START);
  afterFirstRange = await extend({ ...START, tail: null }, at(10), at(20));
  chain = await extend(await extend(afterFirstRange, at(30), at(40)), at(50), at(60));
});
afterEach(() => rmSync(folder, { recursive: true }));

function at(timeMs: number): Content {
  const payload = Buffer.alloc(EFFECTS_HEADER_BYTES);
  payload.writeDoubleLE(timeMs);
  return { kind: KIND_EFFECTS, payload };
}

function build(from: Chain, ...contents: Content[]): Parameters<Archive['createRange']> {
  const builder = new RangeBuilder(from);
  for (const content of contents)
    builder.add(encodeFrames([{ ...content, index: builder.last.index + 1, term: 1 }]));
  return [builder.header(), builder.pages];
}

async function extend(from: Chain, ...contents: Content[]): Promise<Chain> {
  const [header, pages] = build(from, ...contents);
  await archive.createRange(header, pages);
  return chainEndingAt(header);
}

function pathOf(firstIndex: number): string {
  return join(folder, rangeName(archive, START, firstIndex));
}

function timesFrom(index: number): Promise<number[]> {
  return Array.fromAsync(archive.ranges(chain, index), ({ header }) => header.timeMs);
}

async function openWriter(): Promise<ChainWriter> {
  return new ChainWriter(archive, new TimelineCache(await loadTimeline(archive)), START.shard);
}

test('ranges are found by index and by time', async () => {
  expect(await listClusterIds(archive.store, 'shop')).toEqual(['id']);
  expect((await loadTimeline(archive)).chains).toEqual([chain]);
  expect(await Promise.all([1, 4, 7].map(timesFrom))).toEqual([[20, 40, 60], [40, 60], []]);
  const found = [19, 20, 60].map((timeMs) => archive.findRangeAfter(chain, timeMs));
  expect(await Promise.all(found)).toEqual([1, 3, null]);
});

test('a header names the migration entries and the format level, and an unknown level is refused', () => {
  const entry = { op: 'release', number: 1 } as const;
  const payload = encodeMigrationEntry(entry);
  const [header] = build(chain, { kind: KIND_MIGRATION, payload }, at(70));
  expect(header).toMatchObject({ formatLevel: 4, migrations: [{ index: 7, timeMs: 60, entry }] });
  expect(() => build(chain, { kind: 0xf0, payload })).toThrow('format level 15');
});

test('an altered, truncated or extended range is detected', async () => {
  const intact = readFileSync(pathOf(3));
  appendFileSync(pathOf(3), 'x');
  await expect(timesFrom(1)).rejects.toMatchObject(DAMAGED);
  // One offset in each field of FORMAT.md. The body has 60 bytes.
  for (const offset of [0, 8, 12, 15, 16, 20, 60, intact.length - 61, intact.length - 1]) {
    for (const bytes of [intact.with(offset, intact[offset] ^ 1), intact.subarray(0, offset)]) {
      writeFileSync(pathOf(3), bytes);
      await expect(archive.readRange(chain, 3)).rejects.toMatchObject(DAMAGED);
    }
  }
});

test.each([1, 3, 5])('the missing range %i is detected', async (first) => {
  rmSync(pathOf(first));
  await expect(timesFrom(1)).rejects.toThrow(`the range with entry ${first} is missing`);
});

test('a renamed range and a range of a fork are detected', async () => {
  copyFileSync(pathOf(1), pathOf(3));
  await expect(timesFrom(1)).rejects.toThrow('renamed');
  rmSync(pathOf(3));
  await extend(afterFirstRange, at(30), at(41));
  await expect(timesFrom(1)).rejects.toThrow('another history');
});

test('a damaged last range is reported, and the earlier ranges stay usable', async () => {
  writeFileSync(pathOf(5), '');
  expect(await loadTimeline(archive)).toMatchObject({
    chains: [{ tail: { timeMs: 40 } }],
    unreadable: [{ error: DAMAGED }],
  });
});

test('the ranges before an unreadable end of any length stay usable', async () => {
  for (let index = 7; index <= 20; index++) chain = await extend(chain, at(10 * index));
  for (let index = 20; index >= 7; index--) {
    writeFileSync(pathOf(index), '');
    expect((await loadTimeline(archive)).chains[0].tail?.last.index).toBe(index - 1);
  }
});

test('a snapshot belongs to a chain only if its index, term and digest match', async () => {
  const part = { index: 8, term: 1, digest: 'ab' };
  chain = await extend(chain, at(70), { kind: KIND_CHECKPOINT, payload: new Uint8Array() }, at(80));
  chain = await extend(chain, { kind: KIND_DIGEST, payload: encodeDigest(part) });
  const changes = [{}, { index: 7 }, { term: 2 }, { digest: 'cd' }];
  const found = changes.map((change) => findCheckpoint(archive, chain, { ...part, ...change }));
  expect(await Promise.all(found)).toEqual([70, null, null, null]);
});

test('pruning keeps the range with the first needed entry, other files and the highest chain number', async () => {
  const ranges = join(folder, rangesFolder(archive, chain));
  writeFileSync(join(ranges, '1.range'), '');
  await prune(archive, { bases: [], ranges: [{ chain, keepFrom: 4 }] }, { '0001': 1 });
  expect(await lastRanges(archive, chain, 9)).toEqual([3, 5]);
  await prune(archive, { bases: [], ranges: [{ chain, keepFrom: Infinity }] }, { '0001': 1 });
  expect(readdirSync(ranges)).toEqual(['1.range']);
  expect(await archive.readChainStart(chain)).toEqual(START);
});

test('pruning spares another cluster with the same name', async () => {
  const other = new Archive(archive.store, { cluster: 'shop', clusterId: 'i' });
  await prune(other, { bases: [], ranges: [{ chain, keepFrom: Infinity }] }, { '0001': 2 });
  expect(await timesFrom(1)).toEqual([20, 40, 60]);
  expect(await archive.readChainStart(chain)).toEqual(START);
});

test('a writer that finds a name taken continues after the stored ranges', async () => {
  const writer = await openWriter();
  const stored = await extend(await extend(chain, at(70)), at(80));
  expect(await writer.append(...build(chain, at(70), at(80), at(90)))).toBe(false);
  expect(writer.chain).toEqual(stored);
});

test('a writer leaves no hole if a store without conditional writes replaces its last range', async () => {
  const longer = await extend(chain, at(70), at(80));
  const writer = await openWriter();
  rmSync(pathOf(7));
  const shorter = await extend(chain, at(70));
  expect(await writer.append(...build(longer, at(90)))).toBe(false);
  expect(writer.chain).toEqual(shorter);
});

test('writers that both begin a chain share it, unless their shards only have the same name', async () => {
  const [one, other, later] = await Promise.all([openWriter(), openWriter(), openWriter()]);
  await Promise.all([one.begin(START), other.begin({ ...START, after: { ...ORIGIN, index: 9 } })]);
  await later.begin({ ...START, incarnation: 'second' });
  expect(one.chain).toEqual(other.chain);
  expect([one.chain?.number, later.chain?.number]).toEqual([2, 3]);
});
