/**
 * Loads a snapshot file into the keyspace in small steps, so that the member can keep replicating and voting meanwhile.
 */
import { invariant } from '#base/invariant.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import type { SnapshotFile, SnapshotFiles } from '#node/shard/ports.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { readSnapshotHead, SnapshotReader } from '#storage/snapshot/reader.ts';
import type { VectorStore } from '#engine/vectors/store.ts';

/** The bytes loaded in one step: about three milliseconds for small keys. */
const SLICE_BYTES = 256 << 10;

export class Restore {
  readonly file: SnapshotFile;
  readonly #files: SnapshotFiles;
  readonly #keyspace: Keyspace | null;
  readonly #vectors: VectorStore;
  #reader: SnapshotReader | null = null;
  #offset = 0;

  /**
   * @param keyspace a replica's keyspace, empty at the first step; null on a log member, which needs only the header.
   */
  constructor(
    files: SnapshotFiles,
    file: SnapshotFile,
    keyspace: Keyspace | null,
    vectors: VectorStore,
  ) {
    this.#files = files;
    this.file = file;
    this.#keyspace = keyspace;
    this.#vectors = vectors;
  }

  /** Returns false while the next slice is being read from disk. The member gets a turn when it has arrived. */
  isReady(): boolean {
    return (
      this.#keyspace === null || this.#files.readAhead(this.file.index, this.#offset, SLICE_BYTES)
    );
  }

  /**
   * Loads one slice. Returns the file's header after the last slice, and null before. Throws SNAPSHOT_CORRUPT or a disk
   * error, in which case the keyspace is partially loaded.
   */
  step(): SnapshotHead | null {
    const { file } = this;
    const reader = (this.#reader ??= this.#createReader());
    const bytes = this.#files.read(file.index, this.#offset, SLICE_BYTES);
    this.#offset += bytes.length;
    reader.push(bytes);
    if (this.#keyspace === null && reader.head !== null) return reader.head;
    if (this.#offset < file.sizeBytes && bytes.length > 0) return null;
    reader.end();
    return reader.head;
  }

  #createReader(): SnapshotReader {
    const reader = new SnapshotReader(this.#keyspace);
    if (this.#keyspace !== null) reader.onGraphBlock = this.#vectors.load();
    return reader;
  }
}

/**
 * Returns the metadata of the newest snapshot for Raft; null if there is none. Throws SNAPSHOT_CORRUPT or a disk error.
 */
export function newestSnapshot(files: Pick<SnapshotFiles, 'files' | 'read'>): SnapshotMeta | null {
  const file = files.files.at(-1);
  if (file === undefined) return null;
  const { index, term, sizeBytes } = file;
  let head: SnapshotHead | null = null;
  for (let bytes = SLICE_BYTES; head === null; bytes *= 2) {
    head = readSnapshotHead(files.read(index, 0, bytes));
    invariant(head !== null || bytes < sizeBytes, 'a snapshot file has a header');
  }
  return { index, term, configIndex: head.configIndex, membership: head.membership, sizeBytes };
}
