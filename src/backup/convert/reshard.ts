/**
 * Converts the parts of a backup into the initial snapshot of each new shard. Each record goes to the shard that owns
 * its slot in the new cluster. The parts are read one at a time while all snapshots are written concurrently. Each
 * snapshot buffers one file block (64 KiB), so memory use does not grow with the size of the backup.
 */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import { newestCatalog } from '#storage/keyspace/index-catalog.ts';
import { mergeScripts } from '#storage/keyspace/stored-scripts.ts';
import type {
  RecordPartVisitor,
  RecordVisitor,
} from '#storage/keyspace/transfer/record-visitor.ts';
import { FileWriter } from '#storage/snapshot/file-writer.ts';
import {
  INITIAL_SNAPSHOT_INDEX,
  INITIAL_SNAPSHOT_TERM,
  type SnapshotHead,
} from '#storage/snapshot/format.ts';
import { OpCopier } from '#storage/snapshot/op-copier.ts';
import { OpShifter } from '#storage/snapshot/op-shifter.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { RecordFiler } from '#storage/snapshot/record-filer.ts';

/** A shard for which an initial snapshot is written. */
export interface NewShard {
  readonly clusterId: string;
  readonly name: string;
  /** Inclusive ranges. */
  readonly slots: readonly SlotRange[];
  /** The member IDs of its first voters. */
  readonly voters: readonly string[];
  /** Replaces the fields that are otherwise merged from the sources, whose following state is always dropped. */
  readonly head?: Partial<Pick<SnapshotHead, 'following' | 'formatLevel' | 'libraries'>>;
  /** Receives the next bytes of its snapshot. They are valid only during the call. */
  emit(bytes: Uint8Array): void;
}

/** The metadata of a source that is carried over to the new snapshots. */
export type SourceHead = Pick<
  SnapshotHead,
  'shardTimeMs' | 'formatLevel' | 'libraries' | 'scripts' | 'indexCatalog'
>;

const NOTHING = new Uint8Array(0);

export class Resharder {
  readonly #files: readonly FileWriter[];
  /**
   * The file index for each slot, or -1 for none. Databases other than 0 exist only with a single shard and go to file
   * 0.
   */
  readonly #owners = new Int16Array(TABLE_COUNT).fill(-1);

  /**
   * @param sources the heads of all parts. Each new snapshot gets all their function libraries, their stored
   *   scripts as far as they fit, the newest index catalog, and the latest shard time.
   */
  constructor(shards: readonly NewShard[], sources: readonly SourceHead[]) {
    const libraries: LibraryMap = new Map(sources.flatMap((head) => [...head.libraries]));
    const scripts = mergeScripts(sources.map((head) => head.scripts));
    this.#files = shards.map((shard, number) => {
      const head: SnapshotHead = {
        clusterId: shard.clusterId,
        shard: shard.name,
        index: INITIAL_SNAPSHOT_INDEX,
        term: INITIAL_SNAPSHOT_TERM,
        configIndex: 0,
        membership: { voters: shard.voters, learners: [] },
        shardTimeMs: Math.max(...sources.map(({ shardTimeMs }) => shardTimeMs)),
        settings: NOTHING,
        ownership: NOTHING,
        migrations: NOTHING,
        formatLevel: Math.max(...sources.map(({ formatLevel }) => formatLevel)),
        libraries,
        scripts,
        indexCatalog: newestCatalog(sources.map(({ indexCatalog }) => indexCatalog)),
        ...shard.head,
      };
      for (const [first, last] of shard.slots) this.#owners.fill(number, first, last + 1);
      return new FileWriter(head, (bytes) => shard.emit(bytes));
    });
    this.#owners.fill(0, SLOT_COUNT);
  }

  /**
   * Returns a reader that copies one backup part to the new shards and adds `laterMs` to every expiry time.
   * @param visitor also receives the records.
   */
  reader(laterMs = 0, visitor: RecordPartVisitor | null = null): SnapshotReader {
    const copier = new OpCopier(this.#fileOf);
    return new SnapshotReader(
      null,
      visitor,
      laterMs === 0 ? copier : new OpShifter(copier, laterMs),
    );
  }

  /** Returns a visitor for the records of a source that is not a snapshot file. */
  visitor(): RecordVisitor {
    return new RecordFiler(this.#fileOf);
  }

  readonly #fileOf = (table: number): FileWriter | null => {
    const owner = this.#owners[table];
    return owner < 0 ? null : this.#files[owner];
  };

  /** Finishes the files after all parts are read. Returns the digest and record count of each file, in shard order. */
  finish(): { readonly digest: string; readonly records: number }[] {
    return this.#files.map((file) => {
      file.finish();
      return { digest: file.digest, records: file.records.records };
    });
  }
}
