/**
 * RDB files → a snapshot file with all that is in them, which is then a part of a backup as any other: the only one. A
 * cluster of several shards has left a file for each. They are read twice: a store wants to know the size before, and
 * who asked is told what would be left out.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { LibraryMap } from '#node/keyspace/libraries.ts';
import { NO_LIBRARIES } from '#node/keyspace/libraries.ts';
import type { RdbContent } from './content.ts';
import type { PartSource } from './export-plan.ts';
import { RdbReader } from './reader.ts';
import { Reshape } from '#backup/convert/reshard.ts';

/** The highest that content of an RDB file may need: streams, fields that expire and functions may come. */
export const RDB_LEVEL = 3;

export interface RdbTerms {
  /** That the new cluster has: 1 in cluster mode, else 16. Keys of others are left out. */
  readonly databases: number;
  /** The time that the snapshot is said to be of, the same in both passes. */
  readonly nowMs: number;
  /** All that expires has as much time left then as when its file was made. */
  readonly shifts: boolean;
}

export interface ImportPlan extends RdbTerms {
  /** Of the snapshot file. */
  readonly sizeBytes: number;
  /** What is in each file, and what is left out. */
  readonly files: readonly RdbContent[];
  readonly libraries: LibraryMap;
}

/** Reads all files. Rejects with RdbCorruptError, and with what a source throws. */
export async function planImport(
  files: readonly PartSource[],
  terms: RdbTerms,
): Promise<ImportPlan> {
  const contents: RdbContent[] = [];
  let sizeBytes = 0;
  for await (const piece of convert(files, terms, NO_LIBRARIES, contents)) {
    sizeBytes += piece.length;
  }
  const libraries: LibraryMap = new Map(contents.flatMap((content) => [...content.libraries]));
  const { nowMs } = terms;
  // only the head says which they are
  sizeBytes += headBytes(nowMs, libraries) - headBytes(nowMs, NO_LIBRARIES);
  return { ...terms, sizeBytes, files: contents, libraries };
}

/** The snapshot file. */
export function importRdb(
  files: readonly PartSource[],
  plan: ImportPlan,
): AsyncIterable<Uint8Array> {
  return convert(files, plan, plan.libraries, []);
}

async function* convert(
  files: readonly PartSource[],
  { databases, nowMs, shifts }: RdbTerms,
  libraries: LibraryMap,
  contents: RdbContent[],
): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  const take = (): Uint8Array[] => {
    const taken = pieces;
    pieces = [];
    return taken;
  };
  const work = begin(nowMs, libraries, (bytes) => pieces.push(bytes.slice()));
  for (const open of files) {
    const reader = new RdbReader({ open: () => work.taker(), databases, nowMs, shifts });
    for await (const bytes of open()) {
      reader.push(bytes);
      yield* take();
    }
    contents.push(reader.end());
  }
  work.finish();
  yield* take();
}

function begin(
  shardTimeMs: number,
  libraries: LibraryMap,
  emit: (bytes: Uint8Array) => void,
): Reshape {
  const shard = { clusterId: '', name: 'rdb', slots: [[0, SLOT_COUNT - 1]] as const, voters: [] };
  return new Reshape([{ ...shard, emit }], [{ shardTimeMs, formatLevel: RDB_LEVEL, libraries }]);
}

function headBytes(nowMs: number, libraries: LibraryMap): number {
  let count = 0;
  begin(nowMs, libraries, (bytes) => {
    count += bytes.length;
  });
  return count;
}
