/**
 * Opens the source of a restore, either a backup's parts or RDB files, and inspects it before any data is sent to the
 * new shards. The caller can then refuse early a source that does not fit the new cluster.
 */
import { SEARCH_INDEXES } from '#api/omissions.ts';
import type { SlotRange } from '#base/slot.ts';
import { BASELINE_LEVEL } from '#protocol/log/entry.ts';
import { indexMemoryFor, memoryFor, wholePartsIn } from '#protocol/backup/fit.ts';
import { PROCESS_UNIT } from '#storage/process-unit.ts';
import { cutAtMs, type Manifest, type Part, totalsOf } from '#protocol/backup/manifest.ts';
import type { RestoreTask } from '#protocol/backup/task.ts';
import { sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { AofError } from '#backup/convert/rdb/aof-error.ts';
import type { Omission } from '#backup/convert/rdb/content.ts';
import { findSharedKey } from '#backup/convert/rdb/duplicate-keys.ts';
import {
  importRdb,
  type PartSource,
  planImport,
  type RdbContent,
  RdbCorruptError,
} from '#backup/convert/rdb/rdb.ts';
import { REDISEARCH_SUGGESTIONS, SEARCH_MODULE_TYPES } from '#backup/convert/rdb/search-names.ts';
import type { Resharder, SourceHead } from '#backup/convert/reshard.ts';
import type { Store } from '#backup/store/store.ts';
import { DATABASE_COUNT } from '#storage/keyspace/databases.ts';
import { newestCatalog } from '#storage/keyspace/index-catalog.ts';
import { bytesOf, MAX_LIBRARY_BYTES } from '#storage/keyspace/libraries.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { Catalog } from '#engine/search/catalog/catalog.ts';
import { SnapshotCorruptError, type SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { BackupJobError } from './errors.ts';
import { aofRefusal, isRdbSource, rdbFiles, refuseAofName } from './rdb-files/rdb-sources.ts';
import { damaged, readManifest, readPart } from './stored-backups.ts';
import { readUnpacked } from './rdb-files/unpack.ts';

/** Called with the size of each chunk after it is processed. */
type After = (bytes: number) => Promise<void>;

type RdbFolder = Pick<Store, 'location' | 'read'>;

export interface Content {
  readonly kind: 'backup' | 'rdb';
  readonly totalBytes: number;
  readonly heads: readonly SourceHead[];
  /** The function libraries of each part or RDB file. */
  readonly fileLibraries: readonly SourceHead['libraries'][];
  /** The engine version of the cluster that was backed up, or null for RDB files. */
  readonly engineVersion: string | null;
  /** The members must build search indexes. Those of RDB files are not restored. */
  readonly hasIndexes: boolean;
  /** The number of keys in databases 1 to 15. */
  readonly furtherKeys: number;
  /** Descriptions of the data that is skipped because Holdfast does not support it. */
  readonly leftOut: readonly string[];
  /** The same data with its kinds. */
  readonly omissions: readonly Omission[];
  /** Estimates the memory in bytes for the keys of these slots, with their share of the indexes. */
  memoryFor(slots: readonly SlotRange[]): number;
  /** True if {@link memoryFor} only assumes that memory is proportional to the size of the files. */
  isApportioned(slots: readonly SlotRange[]): boolean;
  /**
   * Estimates the part of that memory that cannot move to a tier. For a backup it covers only the indexes, because the
   * sizes of the values are unknown until they are read.
   */
  residentFor(slots: readonly SlotRange[]): number;
  /** @param visitor receives the records that {@link residentFor} does not cover. */
  streamInto(into: Resharder, after: After, visitor?: RecordPartVisitor): Promise<void>;
}

/** The fields of a restore task that describe its source. */
export type SourceOptions = Pick<RestoreTask, 'manifest' | 'expiry' | 'nowMs'>;

/** Rejects with the store's errors, `Damaged`, `UnsupportedSource` and `TimeUnknown`. */
export async function openContent(store: Store, wanted: SourceOptions): Promise<Content> {
  refuseAofName(store, wanted.manifest);
  if (await isRdbSource(store, wanted.manifest)) {
    const unpacked: RdbFolder = {
      location: store.location,
      read: (name) => readUnpacked(store, name),
    };
    return await openRdb(unpacked, await rdbFiles(store, wanted.manifest), wanted);
  }
  return await openParts(store, await readManifest(store, wanted.manifest), wanted);
}

async function openParts(
  store: Store,
  manifest: Manifest,
  { expiry, nowMs }: SourceOptions,
): Promise<Content> {
  const laterMs = (part: Part): number =>
    expiry === 'keep' ? 0 : Math.max(0, nowMs - cutAtMs(manifest, part));
  const heads: SourceHead[] = [];
  for (const part of manifest.parts) heads.push(await readHead(store, part));
  const catalog = new Catalog(newestCatalog(heads.map(({ indexCatalog }) => indexCatalog)));
  return {
    kind: 'backup',
    hasIndexes: catalog.indexes.length > 0,
    totalBytes: totalsOf(manifest.parts).sizeBytes,
    heads,
    fileLibraries: heads.map(({ libraries }) => libraries),
    engineVersion: manifest.cluster.engineVersion,
    furtherKeys: manifest.furtherKeys,
    leftOut: [],
    omissions: [],
    memoryFor: (slots) => memoryFor(manifest, slots, PROCESS_UNIT),
    isApportioned: (slots) => wholePartsIn(manifest, slots) === null,
    residentFor: (slots) => indexMemoryFor(manifest, slots),
    streamInto: async (into, after, visitor) => {
      for (const part of manifest.parts) {
        const reader = into.reader(laterMs(part), visitor).onlySlots(part.slots);
        await readPart(store, part, reader, after);
      }
    },
  };
}

export async function readHead(store: Store, part: Part): Promise<SnapshotHead> {
  const reader = new SnapshotReader(null);
  for await (const piece of store.read(part.object)) {
    try {
      reader.push(piece);
    } catch (error) {
      throw error instanceof SnapshotCorruptError ? damaged(store, part, error.message) : error;
    }
    if (reader.head !== null) return reader.head;
  }
  throw new BackupJobError('Damaged', `${part.object} in ${store.location} has no snapshot header`);
}

/**
 * Reads the named RDB files several times. `manifest` describes them in messages.
 *
 * @param isFollowed true for a live migration, which creates the indexes and ignores state that no command returns
 */
export async function openRdb(
  store: RdbFolder,
  names: readonly string[],
  { manifest, expiry, nowMs }: SourceOptions,
  isFollowed = false,
): Promise<Content & Pick<RdbContent, 'searchNames'>> {
  const shifts = expiry === 'shift';
  // The file being read. Parser errors contain only an offset.
  let current = '';
  const filesOf = (after: After): (() => AsyncIterable<Uint8Array>)[] =>
    names.map(
      (name) =>
        async function* () {
          current = name;
          for await (const piece of store.read(name)) {
            yield piece;
            await after(piece.length);
          }
        },
    );
  const rethrowWithFileName = (error: unknown): never => {
    if (error instanceof AofError) throw aofRefusal(store, current);
    if (!(error instanceof RdbCorruptError)) throw error;
    const remedy = error.remedy ?? 'get a new RDB file with "redis-cli --rdb dump.rdb"';
    throw new BackupJobError(
      error.remedy === null ? 'Damaged' : 'UnsupportedSource',
      `${current} in ${store.location}: ${error.message}; ${remedy}`,
    );
  };
  const terms = { databases: DATABASE_COUNT, nowMs, shifts };
  const files = filesOf(() => Promise.resolve());
  const plan = await planImport(files, terms).catch(rethrowWithFileName);
  await refuseOverlap(store, names, files, plan.files).catch(rethrowWithFileName);
  refuseHighDatabases(store, names, plan.files);
  const libraryBytes = plan.libraries.values().reduce((sum, one) => sum + bytesOf(one), 0);
  if (libraryBytes > MAX_LIBRARY_BYTES) {
    throw new BackupJobError(
      'UnsupportedSource',
      `the function libraries of ${manifest} in ${store.location} exceed the limit of ${MAX_LIBRARY_BYTES / 2 ** 20} MiB: ` +
        'remove some with FUNCTION DELETE on a copy of the source server, then create a new RDB file',
    );
  }
  const timeless = plan.files.findIndex(({ createdAtMs }) => createdAtMs === 0);
  if (shifts && timeless >= 0) {
    const what = `${names[timeless]} in ${store.location} has no creation time, so expiry times cannot be shifted: use expiry keep`;
    throw new BackupJobError('TimeUnknown', what);
  }
  const databases = plan.files.flatMap((file) => file.databases);
  const omissions = plan.files.flatMap((file, at) =>
    omissionsOf(file, isFollowed).map(({ kind, description }) => ({
      kind,
      description: names.length > 1 ? `${names[at]}: ${description}` : description,
    })),
  );
  return {
    kind: 'rdb',
    searchNames: [...new Set(plan.files.flatMap(({ searchNames }) => searchNames))],
    hasIndexes: false,
    totalBytes: plan.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    heads: [{ shardTimeMs: plan.nowMs, formatLevel: BASELINE_LEVEL, libraries: plan.libraries }],
    fileLibraries: plan.files.map(({ libraries }) => libraries),
    engineVersion: null,
    furtherKeys: databases.reduce((sum, { number, keys }) => (number === 0 ? sum : sum + keys), 0),
    leftOut: omissions.map(({ description }) => description),
    omissions,
    memoryFor: (slots) => libraryBytes + sumOfSlots(plan.slotMemory.loaded, slots),
    isApportioned: () => false,
    residentFor: (slots) => libraryBytes + sumOfSlots(plan.slotMemory.resident, slots),
    streamInto: async (into, after) => {
      const reader = into.reader();
      try {
        for await (const piece of importRdb(filesOf(after), plan)) reader.push(piece);
      } catch (error) {
        rethrowWithFileName(error);
      }
      reader.end();
    },
  };
}

function omissionsOf(
  { modules, omissions, visibleOmissions }: RdbContent,
  isFollowed: boolean,
): Omission[] {
  const lost = modules.filter(
    ({ type, keys }) => !(isFollowed && keys === 0 && SEARCH_MODULE_TYPES.includes(type)),
  );
  const ofModules = lost.map(({ type, keys }) => ({
    kind: keys === 0 && SEARCH_MODULE_TYPES.includes(type) ? SEARCH_INDEXES : type,
    description:
      keys === 0
        ? `the auxiliary data of the module type ${type}`
        : `${keys} keys of the module type ${type}${type === REDISEARCH_SUGGESTIONS ? ' (the suggestions of FT.SUGADD)' : ''}`,
  }));
  // A live migration permits no omission, so these need no kind.
  const visible = visibleOmissions.map((description) => ({ kind: '', description }));
  return [...ofModules, ...(isFollowed ? visible : omissions)];
}

/** A server can be configured with more databases than Holdfast has. */
function refuseHighDatabases(
  store: RdbFolder,
  names: readonly string[],
  contents: readonly RdbContent[],
): void {
  for (const [file, { databases }] of contents.entries()) {
    const high = databases.find(({ number }) => number >= DATABASE_COUNT);
    if (high === undefined) continue;
    throw new BackupJobError(
      'UnsupportedSource',
      `${names[file]} in ${store.location} has ${high.keys} keys in database ${high.number}, but Holdfast has only ` +
        `databases 0 to ${DATABASE_COUNT - 1}: move them with SWAPDB or MOVE on a copy of the source server, then create a new RDB file`,
    );
  }
}

/** Refuses files that give two values for one key or library: they are not the shards of one cluster. */
async function refuseOverlap(
  store: RdbFolder,
  names: readonly string[],
  files: readonly PartSource[],
  contents: readonly RdbContent[],
): Promise<void> {
  const refuse = (what: string, one: number, other: number): never => {
    throw new BackupJobError(
      'UnsupportedSource',
      `${what} is in both ${names[one]} and ${names[other]} in ${store.location}: ` +
        'restore a single file, or a folder with exactly one file for each shard',
    );
  };
  const libraries = new Map<string, { file: number; source: Uint8Array }>();
  for (const [file, content] of contents.entries()) {
    for (const { name, source } of content.libraries.values()) {
      const earlier = libraries.get(name);
      if (earlier !== undefined && Buffer.compare(earlier.source, source) !== 0) {
        refuse(`a different function library ${name}`, earlier.file, file);
      }
      libraries.set(name, { file, source });
    }
  }
  const shared = await findSharedKey(files);
  if (shared !== null) {
    refuse(`the key ${JSON.stringify(shared.key.slice(0, 100))}`, ...shared.files);
  }
}
