/**
 * The parts of a backup → the first snapshot of each new shard ("seed"): the same records, by slots that may be spread
 * otherwise. One source is read after the other, all new shards are written at once, and nothing is held but a block
 * for each.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { TABLE_COUNT } from '#node/keyspace/databases.ts';
import type { LibraryMap } from '#node/keyspace/libraries.ts';
import type { RecordTaker } from '#node/keyspace/transfer/record-visitor.ts';
import { FileWriter } from '#node/snapshot/file-writer.ts';
import { SEED_INDEX, SEED_TERM, type SnapshotHead } from '#node/snapshot/format.ts';
import { OpCopier } from '#node/snapshot/op-copier.ts';
import { OpShifter } from '#node/snapshot/op-shifter.ts';
import { RecordFiler } from '#node/snapshot/record-filer.ts';
import { SnapshotReader } from '#node/snapshot/reader.ts';

/** A shard that begins with what it is given. */
export interface NewShard {
  readonly clusterId: string;
  readonly name: string;
  /** Inclusive ranges. */
  readonly slots: readonly (readonly [number, number])[];
  /** memberIds of its first voters. */
  readonly voters: readonly string[];
  /** Gets the bytes of its snapshot, which are valid during the call. */
  emit(bytes: Uint8Array): void;
}

/** What is said of a source besides its records. */
export type SourceHead = Pick<SnapshotHead, 'shardTimeMs' | 'formatLevel' | 'libraries'>;

const NOTHING = new Uint8Array(0);

export class Reshape {
  readonly #files: readonly FileWriter[];
  /** By slot the number of its file, -1 for none. Further databases, which only a single shard has, go to the first. */
  readonly #owners = new Int16Array(TABLE_COUNT).fill(-1);

  /** @param sources heads of all parts: libraries of functions are those of any, the clock is the latest. */
  constructor(shards: readonly NewShard[], sources: readonly SourceHead[]) {
    const libraries: LibraryMap = new Map(sources.flatMap((head) => [...head.libraries]));
    this.#files = shards.map((shard, number) => {
      const head: SnapshotHead = {
        clusterId: shard.clusterId,
        shard: shard.name,
        index: SEED_INDEX,
        term: SEED_TERM,
        configIndex: 0,
        membership: { voters: shard.voters, learners: [] },
        shardTimeMs: Math.max(...sources.map(({ shardTimeMs }) => shardTimeMs)),
        settings: NOTHING,
        ownership: NOTHING,
        moves: NOTHING,
        formatLevel: Math.max(...sources.map(({ formatLevel }) => formatLevel)),
        libraries,
      };
      for (const [first, last] of shard.slots) this.#owners.fill(number, first, last + 1);
      return new FileWriter(head, (bytes) => shard.emit(bytes));
    });
    this.#owners.fill(0, SLOT_COUNT);
  }

  /** Reads one part; what it is given goes to the new shards. All that expires there does so later, by `laterMs`. */
  reader(laterMs = 0): SnapshotReader {
    const copier = new OpCopier(this.#fileOf);
    return new SnapshotReader(null, null, laterMs === 0 ? copier : new OpShifter(copier, laterMs));
  }

  /** Takes the records of a source that is no snapshot file. */
  taker(): RecordTaker {
    return new RecordFiler(this.#fileOf);
  }

  readonly #fileOf = (table: number): FileWriter | null => {
    const owner = this.#owners[table];
    return owner < 0 ? null : this.#files[owner];
  };

  /** All parts were read: ends the files. What is in each, in the order of the shards. */
  finish(): { readonly digest: string; readonly records: number }[] {
    return this.#files.map((file) => {
      file.finish();
      return { digest: file.digest, records: file.records.records };
    });
  }
}
