/** Divides a chain into the segments that a history search reads. Each segment is read forward, the newest first. */
import type { Archive } from '#backup/archive/archive.ts';
import { lastRanges } from '#backup/archive/listing.ts';
import type { Period } from '#protocol/backup/archiver.ts';
import type { Part } from '#protocol/backup/manifest.ts';
import { readPart } from '#backup/job/stored-backups.ts';
import type { Store } from '#backup/store/store.ts';
import { type Base, type Chain, lastTimeOf, latestTimeOf } from '#backup/timeline/chain.ts';
import { isBoundTo } from '#backup/timeline/windows.ts';
import { DATABASE_COUNT, DATABASE_MAP_TABLE, tableOf } from '#storage/keyspace/databases.ts';
import { OP_WHOLE } from '#storage/snapshot/format.ts';
import type { OpReader } from '#storage/snapshot/op-reader.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';

/** Segments double in size, so that a short search reads little and a long one rarely lists the ranges. */
const MIN_RANGES = 16;
const MAX_RANGES = 4096;

export interface ArchivedChain {
  readonly archive: Archive;
  readonly chain: Chain;
  readonly bases: readonly Base[];
}

export interface Segment {
  readonly firstIndex: number;
  /** The base part that precedes the segment, if the search needs its database map. */
  readonly part: Part | null;
}

/**
 * Yields the segments, newest first. In standalone mode, the stored name of a key depends on all earlier SWAPDB
 * commands, so the search for a key starts each segment at a base backup.
 */
export async function* segmentsOf(
  source: ArchivedChain,
  period: Period,
  hasKey: boolean,
): AsyncGenerator<Segment, void> {
  const { chain, bases } = source;
  const manifests = bases.filter((base) => isBoundTo(base, chain)).map(({ manifest }) => manifest);
  if (!hasKey || manifests.every(({ cluster }) => cluster.clusterMode)) {
    yield* segmentsOfRanges(source, period);
    return;
  }
  yield* manifests
    .flatMap(({ parts }) => parts)
    .filter(({ shard }) => shard === chain.shard)
    .filter((part) => Math.min(part.shardTimeMs, latestTimeOf(chain, part.index)) <= period.toMs)
    .toSorted((a, b) => b.index - a.index)
    .map((part) => ({ firstIndex: part.index + 1, part }));
}

async function* segmentsOfRanges(
  { archive, chain }: ArchivedChain,
  { toMs }: Period,
): AsyncGenerator<Segment, void> {
  const newest = toMs < lastTimeOf(chain) ? await archive.findRangeAfter(chain, toMs) : null;
  let to = newest ?? (chain.tail?.after.index ?? -1) + 1;
  for (let count = MIN_RANGES; ; count = Math.min(2 * count, MAX_RANGES)) {
    const firstIndex = (await lastRanges(archive, chain, count, to)).at(0);
    if (firstIndex === undefined) return;
    yield { firstIndex, part: null };
    to = firstIndex - 1;
  }
}

/** Reads a part without loading it, and returns the physical database that stores a logical one. */
export async function physicalDbIn(store: Store, part: Part, database: number): Promise<number> {
  let physicalDb = database;
  const onOp = ({ kind, key, end }: OpReader): void => {
    if (kind !== OP_WHOLE || tableOf(key.bytes, key.start, key.end) !== DATABASE_MAP_TABLE) return;
    // A short string is stored at the end of its op.
    physicalDb = key.bytes[end - DATABASE_COUNT + database];
  };
  await readPart(store, part, new SnapshotReader(null, null, { onOp }), () => Promise.resolve());
  return physicalDb;
}
