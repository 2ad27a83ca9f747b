/** What a restore begins with: the parts of a backup, or RDB files. Looked at first, to tell what does not fit. */
import { memoryFor } from '#backup/catalog/fit.ts';
import {
  cutAtMs,
  type Manifest,
  type Part,
  type SlotRange,
  totalsOf,
} from '#backup/catalog/manifest.ts';
import { isRdbSource } from '#backup/catalog/names.ts';
import type { RestoreTask } from '#backup/catalog/task.ts';
import { AofError } from '#backup/convert/rdb/aof-error.ts';
import {
  importRdb,
  type PartSource,
  planImport,
  RDB_LEVEL,
  type RdbContent,
  RdbCorruptError,
} from '#backup/convert/rdb/rdb.ts';
import type { Reshape, SourceHead } from '#backup/convert/reshard.ts';
import { findSharedKey } from '#backup/convert/rdb/duplicate-keys.ts';
import type { Store } from '#backup/store/store.ts';
import { DATABASE_COUNT } from '#node/keyspace/databases.ts';
import { SnapshotReader } from '#node/snapshot/reader.ts';
import { CourierError } from './errors.ts';
import { aofRefusal, rdbFiles, refuseAofName } from './rdb-sources.ts';
import { paced, readManifest, readPart } from './stored-backups.ts';

/** Called with the size of each piece when it was used. */
type After = (bytes: number) => Promise<void>;

export interface Content {
  readonly totalBytes: number;
  readonly heads: readonly SourceHead[];
  /** Keys of databases 1 to 15. */
  readonly furtherKeys: number;
  /** What Holdfast has no place for, in words. */
  readonly leftOut: readonly string[];
  /** Bytes of memory that keys of these slots will take; 0 when that is not known before. */
  memoryFor(slots: readonly SlotRange[]): number;
  pour(into: Reshape, after: After): Promise<void>;
}

/** What a task says of it. */
export type Wanted = Pick<RestoreTask, 'manifest' | 'expiry' | 'nowMs'>;

/** Rejects with the store's errors, `Damaged`, `UnsupportedSource` and `TimeUnknown`. */
export async function openContent(store: Store, wanted: Wanted): Promise<Content> {
  refuseAofName(store, wanted.manifest);
  if (isRdbSource(wanted.manifest)) return await openRdb(store, wanted);
  return await openParts(store, await readManifest(store, wanted.manifest), wanted);
}

async function openParts(
  store: Store,
  manifest: Manifest,
  { expiry, nowMs }: Wanted,
): Promise<Content> {
  const laterMs = (part: Part): number =>
    expiry === 'keep' ? 0 : Math.max(0, nowMs - cutAtMs(manifest, part));
  const heads: SourceHead[] = [];
  for (const part of manifest.parts) heads.push(await readHead(store, part));
  return {
    totalBytes: totalsOf(manifest.parts).sizeBytes,
    heads,
    furtherKeys: manifest.furtherKeys,
    leftOut: [],
    memoryFor: (slots) => memoryFor(manifest, slots),
    pour: async (into, after) => {
      for (const part of manifest.parts) {
        await readPart(store, part, into.reader(laterMs(part)).onlySlots(part.slots), after);
      }
    },
  };
}

async function readHead(store: Store, part: Part): Promise<SourceHead> {
  const reader = new SnapshotReader(null);
  for await (const piece of store.read(part.object)) {
    reader.push(piece);
    if (reader.head !== null) return reader.head;
  }
  throw new CourierError('Damaged', `${part.object} in ${store.place} has no beginning`);
}

async function openRdb(store: Store, { manifest, expiry, nowMs }: Wanted): Promise<Content> {
  const names = await rdbFiles(store, manifest);
  const shifts = expiry === 'shift';
  // which one is read: errors name offsets alone
  let current = '';
  const filesOf = (after: After): (() => AsyncIterable<Uint8Array>)[] =>
    names.map((name) => () => {
      current = name;
      return paced(store, name, after);
    });
  const inWords = (error: unknown): never => {
    if (error instanceof AofError) throw aofRefusal(store, current);
    if (!(error instanceof RdbCorruptError)) throw error;
    const remedy = 'get a new RDB file with "redis-cli --rdb dump.rdb"';
    throw new CourierError('Damaged', `${current} in ${store.place}: ${error.message}; ${remedy}`);
  };
  const terms = { databases: DATABASE_COUNT, nowMs, shifts };
  const files = filesOf(() => Promise.resolve());
  const plan = await planImport(files, terms).catch(inWords);
  await refuseOverlap(store, names, files, plan.files).catch(inWords);
  const timeless = plan.files.findIndex(({ createdAtMs }) => createdAtMs === 0);
  if (shifts && timeless >= 0) {
    const what = `${names[timeless]} in ${store.place} does not say when it was made: only expiry keep is possible`;
    throw new CourierError('TimeUnknown', what);
  }
  const databases = plan.files.flatMap((file) => file.databases);
  const modules = plan.files.flatMap((file) => file.modules);
  return {
    totalBytes: plan.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    heads: [{ shardTimeMs: plan.nowMs, formatLevel: RDB_LEVEL, libraries: plan.libraries }],
    furtherKeys: databases.reduce((sum, { number, keys }) => (number === 0 ? sum : sum + keys), 0),
    leftOut: modules.map(({ type, keys }) => `${keys} keys of the module type ${type}`),
    memoryFor: () => 0,
    pour: async (into, after) => {
      const reader = into.reader();
      try {
        for await (const piece of importRdb(filesOf(after), plan)) reader.push(piece);
      } catch (error) {
        inWords(error);
      }
      reader.end();
    },
  };
}

/** Refuses files that give two values for one key or library: they are not the shards of one cluster. */
async function refuseOverlap(
  store: Store,
  names: readonly string[],
  files: readonly PartSource[],
  contents: readonly RdbContent[],
): Promise<void> {
  const refuse = (what: string, one: number, other: number): never => {
    throw new CourierError(
      'UnsupportedSource',
      `${what} is in both ${names[one]} and ${names[other]} in ${store.place}: ` +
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
