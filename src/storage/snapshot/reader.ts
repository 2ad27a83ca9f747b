/**
 * Loads a snapshot file into an empty keyspace, or only verifies it. The file may arrive in chunks of any size. The
 * input is untrusted, so time and memory are bounded by the number of bytes received. The exception is a long string
 * value, which is allocated at its declared length once the block that declares it has passed its checksum (rule S3 in
 * src/storage/snapshot/FORMAT.md).
 *
 * If the reader throws, the keyspace is partly loaded and the caller must clear it.
 */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import { digestText } from '#storage/keyspace/digest/content-digest.ts';
import type { KeyspaceCore } from '#storage/keyspace/keyspace-core.ts';
import {
  digestOfLibraries,
  FOLLOWING,
  FUNCTIONS,
  INDEX_CATALOG,
  NO_LIBRARIES,
  SCRIPTS,
} from '#storage/keyspace/libraries.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { BlockReader } from './block-reader.ts';
import {
  BLOCK_DATA,
  BLOCK_GRAPH,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  decodeHead,
  SnapshotCorruptError,
  type SnapshotHead,
} from './format.ts';
import { type OpListener, OpReader } from './op-reader.ts';

export class SnapshotReader {
  /** Null until it has been read. */
  head: SnapshotHead | null = null;
  /** Receives the payload of each graph block, which is valid only during the call. */
  onGraphBlock: ((payload: Uint8Array) => void) | null = null;
  readonly #keyspace: KeyspaceCore | null;
  readonly #blocks = new BlockReader();
  readonly #ops: OpReader;
  #payloadBytes = 0;
  #offset = 0;
  #error: unknown = null;
  #isComplete = false;

  /**
   * @param keyspace an empty replica keyspace, or null to only verify the file.
   * @param visitor receives the records if there is no keyspace.
   * @param listener receives the encoded ops.
   */
  constructor(
    keyspace: KeyspaceCore | null,
    visitor: RecordPartVisitor | null = null,
    listener: OpListener | null = null,
  ) {
    this.#keyspace = keyspace;
    this.#ops = new OpReader(keyspace === null ? visitor : keyspace.load(), listener);
  }

  /**
   * Passes on only the keys in these slot ranges, and those of other databases. Version 0.1.0 could write a key to a
   * shard that did not own it; that copy must not replace the owner's.
   */
  onlySlots(slots: readonly SlotRange[]): this {
    const isWanted = new Uint8Array(TABLE_COUNT).fill(1, SLOT_COUNT);
    for (const [first, last] of slots) isWanted.fill(1, first, last + 1);
    this.#ops.wants = ({ bytes, start, end }) => isWanted[tableOf(bytes, start, end)] === 1;
    return this;
  }

  /** Consumes the next bytes of the file. Throws {@link SnapshotCorruptError}, or ArenaFullError if memory runs out. */
  push(bytes: Uint8Array): void {
    if (this.#error !== null) throw this.#error;
    try {
      for (let at = 0; at < bytes.length;) {
        if (this.#isComplete)
          throw new SnapshotCorruptError(this.#offset, 'unexpected data after the trailer');
        const to = this.#blocks.take(bytes, at);
        this.#offset += to - at;
        at = to;
        if (this.#blocks.complete) this.#block();
      }
    } catch (error) {
      this.#error = error;
      throw error;
    }
  }

  /** Ends the input, and returns the record count and content digest. Throws if the file is incomplete. */
  end(): { records: number; digest: string } {
    if (this.#error !== null) throw this.#error;
    if (!this.#isComplete) throw new SnapshotCorruptError(this.#offset, 'unexpected end of file');
    return { records: this.#ops.records, digest: this.#ops.content.text };
  }

  #block(): void {
    const blocks = this.#blocks;
    if (blocks.kind === BLOCK_HEAD) {
      this.head = headOf(blocks);
      const {
        libraries,
        scripts = NO_LIBRARIES,
        indexCatalog = NO_LIBRARIES,
        following = NO_LIBRARIES,
      } = this.head;
      this.#ops.content.addSum(digestOfLibraries(libraries, FUNCTIONS));
      this.#ops.content.addSum(digestOfLibraries(scripts, SCRIPTS));
      this.#ops.content.addSum(digestOfLibraries(indexCatalog, INDEX_CATALOG));
      this.#ops.content.addSum(digestOfLibraries(following, FOLLOWING));
      this.#keyspace?.libraries.load(libraries);
      this.#keyspace?.scripts.load(scripts);
      this.#keyspace?.indexCatalog.load(indexCatalog);
      this.#keyspace?.following.load(following);
    } else if (blocks.kind === BLOCK_TRAILER) {
      this.#trailer();
    } else if (blocks.kind === BLOCK_GRAPH) {
      this.onGraphBlock?.(blocks.bytes.subarray(blocks.start, blocks.end));
    } else if (blocks.kind === BLOCK_DATA) {
      this.#payloadBytes += blocks.end - blocks.start;
      this.#ops.read(blocks.bytes, blocks.view, blocks.start, blocks.end, blocks.offset);
    }
  }

  #trailer(): void {
    const { view, start, offset } = this.#blocks;
    const ops = this.#ops;
    const word = (index: number): number => view.getUint32(start + index * 4, true);
    const count = (index: number): number => word(index) + word(index + 1) * 2 ** 32;
    const same =
      count(0) === ops.records &&
      count(2) === ops.elements &&
      count(4) === this.#payloadBytes &&
      ops.content.sum.every((sum, i) => sum === (word(6 + i) | 0));
    if (!ops.settled) throw new SnapshotCorruptError(offset, 'large value is incomplete');
    if (!same)
      throw new SnapshotCorruptError(
        offset,
        'counts or digest in the trailer do not match the content',
      );
    this.#isComplete = true;
  }
}

/**
 * Parses the head from the first bytes of a file. Returns null if more bytes are needed. Throws
 * {@link SnapshotCorruptError}.
 */
export function readSnapshotHead(bytes: Uint8Array): SnapshotHead | null {
  const blocks = new BlockReader();
  blocks.take(bytes, 0);
  return blocks.complete ? headOf(blocks) : null;
}

/** Parses the trailer payload, the last bytes of a file. The file must already have been verified. */
export function readSnapshotTrailer(payload: Uint8Array): { records: number; digest: string } {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  const word = (index: number): number => view.getUint32(index * 4, true);
  return {
    records: word(0) + word(1) * 2 ** 32,
    digest: digestText(new Int32Array([word(6), word(7), word(8), word(9)])),
  };
}

function headOf({ version, bytes, start, end, offset }: BlockReader): SnapshotHead {
  const head = decodeHead(bytes.subarray(start, end), version);
  if (typeof head === 'string') throw new SnapshotCorruptError(offset, head);
  return head;
}
