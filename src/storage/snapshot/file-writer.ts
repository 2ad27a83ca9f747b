/**
 * Writes the outer structure of a snapshot file (src/storage/snapshot/FORMAT.md). The constructor writes the first
 * block (the head), which has the metadata. After the caller has written all records to `records`, `finish` writes the
 * last block (the trailer), which has the counts and the digest.
 */
import { CONSUMER_TIMES_LEVEL } from '#storage/data/stream/parts.ts';
import {
  digestOfLibraries,
  FOLLOWING,
  FUNCTIONS,
  INDEX_CATALOG,
  NO_LIBRARIES,
  SCRIPTS,
} from '#storage/keyspace/libraries.ts';
import { BlockWriter } from './block-writer.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  encodeHead,
  MAGIC,
  PREAMBLE_BYTES,
  type SnapshotHead,
  TRAILER_BYTES,
  versionOf,
} from './format.ts';
import { RecordWriter } from './record-writer.ts';

export class FileWriter {
  readonly out: BlockWriter;
  readonly records: RecordWriter;

  /** `emit` must copy the bytes that it receives. */
  constructor(head: SnapshotHead, emit: (bytes: Uint8Array) => void) {
    const preamble = new Uint8Array(PREAMBLE_BYTES);
    preamble.set(MAGIC);
    new DataView(preamble.buffer).setUint32(MAGIC.length, versionOf(head), true);
    emit(preamble);
    this.out = new BlockWriter(emit, BLOCK_DATA);
    this.out.head(encodeHead(head), BLOCK_HEAD);
    this.records = new RecordWriter(this.out);
    this.records.keepsConsumerTimes = head.formatLevel >= CONSUMER_TIMES_LEVEL;
    this.records.content.addSum(digestOfLibraries(head.libraries, FUNCTIONS));
    this.records.content.addSum(digestOfLibraries(head.scripts ?? NO_LIBRARIES, SCRIPTS));
    this.records.content.addSum(
      digestOfLibraries(head.indexCatalog ?? NO_LIBRARIES, INDEX_CATALOG),
    );
    this.records.content.addSum(digestOfLibraries(head.following ?? NO_LIBRARIES, FOLLOWING));
  }

  /** The digest of the content written so far. */
  get digest(): string {
    return this.records.content.text;
  }

  /** Completes the file by writing the trailer. */
  finish(): void {
    const { out } = this;
    const { records, elements, content } = this.records;
    this.records.end();
    out.setKind(BLOCK_TRAILER);
    const bytes = out.payloadBytes;
    out.reserve(TRAILER_BYTES);
    out.uint53(records);
    out.uint53(elements);
    out.uint53(bytes);
    for (const word of content.sum) out.int32(word);
    out.flush();
  }
}
