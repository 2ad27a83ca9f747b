/**
 * Converts RDB files, such as one from each shard of a cluster, into one snapshot file that serves as the only part of
 * a backup. The files are read twice, because the backup store needs the size in advance and the caller needs to know
 * which data would be skipped.
 */
import { MemoryEstimate, type SlotMemory } from '#backup/convert/memory-estimate.ts';
import { Resharder } from '#backup/convert/reshard.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { BASELINE_LEVEL } from '#protocol/log/entry.ts';
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import type { RdbContent } from './content.ts';
import type { PartSource } from './export-plan.ts';
import { RdbReader } from './reader.ts';

/** Parsing pauses while this much output is waiting for the caller. */
const MAX_PENDING_BYTES = 4 * 1024 * 1024;

export interface RdbImportOptions {
  /**
   * The number of databases in the new cluster: 1 in cluster mode, otherwise 16. Keys in other databases are skipped.
   */
  readonly databases: number;
  /** The time recorded in the snapshot. It must be the same in both passes. */
  readonly nowMs: number;
  /** Shifts expiry times so that each TTL at `nowMs` equals the TTL when its file was created. */
  readonly shifts: boolean;
}

export interface ImportPlan extends RdbImportOptions {
  /** The size of the snapshot file. */
  readonly sizeBytes: number;
  /** The estimated memory that the keys of each slot need in a member. */
  readonly slotMemory: SlotMemory;
  /** The content of each file, including the data that is skipped. */
  readonly files: readonly RdbContent[];
  readonly libraries: LibraryMap;
}

/** Reads all files and returns the plan. Rejects with RdbCorruptError or with the error of a source. */
export async function planImport(
  files: readonly PartSource[],
  terms: RdbImportOptions,
): Promise<ImportPlan> {
  const contents: RdbContent[] = [];
  const memory = new MemoryEstimate();
  let sizeBytes = 0;
  for await (const piece of convert(files, terms, NO_LIBRARIES, contents, memory)) {
    sizeBytes += piece.length;
  }
  const libraries: LibraryMap = new Map(contents.flatMap((content) => [...content.libraries]));
  const { nowMs } = terms;
  // The libraries were unknown during the pass, and they affect only the size of the snapshot's head.
  sizeBytes += headBytes(nowMs, libraries) - headBytes(nowMs, NO_LIBRARIES);
  return { ...terms, sizeBytes, slotMemory: memory.bySlot(), files: contents, libraries };
}

/** Yields the snapshot file in chunks. */
export function importRdb(
  files: readonly PartSource[],
  plan: ImportPlan,
): AsyncIterable<Uint8Array> {
  return convert(files, plan, plan.libraries, []);
}

async function* convert(
  files: readonly PartSource[],
  { databases, nowMs, shifts }: RdbImportOptions,
  libraries: LibraryMap,
  contents: RdbContent[],
  memory?: MemoryEstimate,
): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let pendingBytes = 0;
  const take = (): Uint8Array[] => {
    const taken = pieces;
    pieces = [];
    pendingBytes = 0;
    return taken;
  };
  function* drain(reader: RdbReader): Generator<Uint8Array> {
    for (yield* take(); reader.isPaused; yield* take()) reader.resume();
  }
  const work = begin(nowMs, libraries, (bytes) => {
    pieces.push(bytes.slice());
    pendingBytes += bytes.length;
  });
  const visitor = (): RecordVisitor => memory?.observe(work.visitor()) ?? work.visitor();
  const isFull = (): boolean => pendingBytes >= MAX_PENDING_BYTES;
  for (const open of files) {
    const reader = new RdbReader({ open: visitor, databases, nowMs, shifts, isFull });
    for await (const bytes of open()) {
      reader.push(bytes);
      yield* drain(reader);
    }
    // The reader may have buffered many records while it waited for the end of a large value.
    reader.resume();
    yield* drain(reader);
    contents.push(reader.end());
  }
  work.finish();
  yield* take();
}

function begin(
  shardTimeMs: number,
  libraries: LibraryMap,
  emit: (bytes: Uint8Array) => void,
): Resharder {
  const shard = { clusterId: '', name: 'rdb', slots: [[0, SLOT_COUNT - 1]] as const, voters: [] };
  return new Resharder(
    [{ ...shard, emit }],
    [{ shardTimeMs, formatLevel: BASELINE_LEVEL, libraries }],
  );
}

function headBytes(nowMs: number, libraries: LibraryMap): number {
  let count = 0;
  begin(nowMs, libraries, (bytes) => {
    count += bytes.length;
  });
  return count;
}
