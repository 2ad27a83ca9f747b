/**
 * Writes a stream in the RDB format of Redis 7.0 and later, from its stream parts (storage/data/stream/parts.ts). A
 * stream can have millions of consumers, pending entries or fields, so all of them are kept in a few flat buffers.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, equalBytes } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { LebReader } from '#base/leb.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import { ListpackWriter } from '#storage/rdb/encodings/listpack-writer.ts';
import { writeBytes, writeId, writeInteger64, writeLength } from '#storage/rdb/lengths.ts';
import { GroupsWriter, type SeenTimes } from './groups-writer.ts';

const SAME_FIELDS = 2;
/** The number of elements in an entry besides its fields and values: the flags and the two halves of the ID. */
const FIXED_NUMBERS = 3;
const NODE_ENTRIES = 100;
const NODE_BYTES = 4096;

export class StreamWriter {
  readonly #groups = new GroupsWriter();
  readonly #nodes = new ByteWriter(4096);
  #nodeCount = 0;
  readonly #range = new ByteRange();
  readonly #reader = new LebReader();
  /** Reads the first entry of the current node, whose field names the other entries may share. */
  readonly #first = new LebReader();
  /** The stream's metadata: the last ID, the maximum deleted ID and the entries-added counter. */
  #ids = new Uint8Array(0);
  readonly #firstId = new StreamId();
  #length = 0;
  // The current node.
  readonly #key = new StreamId();
  readonly #id = new StreamId();
  #entries: Uint8Array[] = [];
  #entryBytes = 0;

  /** The number of bytes that the parts added so far occupy. */
  get length(): number {
    return this.#nodes.length + this.#entryBytes + this.#groups.length;
  }

  /** The memory of objects, which {@link length} omits. */
  get heapBytes(): number {
    return this.#groups.heapBytes;
  }

  add({ bytes, start, end }: ByteRange): void {
    if (bytes[start] === PART.entry) {
      if (this.#entries.length === NODE_ENTRIES || this.#entryBytes >= NODE_BYTES) this.#endNode();
      this.#entries.push(bytes.slice(start + 1, end));
      this.#entryBytes += end - start;
    } else if (bytes[start] === PART.ids) this.#ids = bytes.slice(start + 1, end);
    else this.#groups.add(bytes, start, end);
  }

  /** Writes the complete stream. Without `seenAtMs`, a consumer whose part has no times has the seen time 0. */
  finish(out: ByteWriter, seenAtMs: SeenTimes = () => 0): void {
    this.#endNode();
    writeLength(out, this.#nodeCount);
    out.raw(this.#nodes.bytes, 0, this.#nodes.length);
    writeLength(out, this.#length);
    const ids = viewOf(this.#ids);
    writeId(out, ids, 0);
    writeId(out, this.#firstId.view, 0);
    writeId(out, ids, ID_BYTES);
    writeInteger64(out, BigInt(ids.getFloat64(2 * ID_BYTES, true)));
    this.#groups.finish(out, seenAtMs);
  }

  #endNode(): void {
    const entries = this.#entries;
    if (entries.length === 0) return;
    const listpack = new ListpackWriter();
    const [first] = entries;
    this.#key.readFrom(viewOf(first), 0);
    if (this.#length === 0) this.#firstId.copyFrom(this.#key);
    listpack.integer(BigInt(entries.length));
    listpack.integer(0n);
    const fields = openEntry(this.#reader, first);
    listpack.integer(BigInt(fields));
    for (let i = 0; i < fields; i++) {
      this.#copyString(listpack);
      this.#reader.skip();
    }
    listpack.integer(0n);
    for (const entry of entries) this.#writeEntry(listpack, entry, first);
    const out = this.#nodes;
    writeBytes(out, first, ID_BYTES);
    const packed = listpack.finish();
    writeBytes(out, packed.bytes, packed.length);
    this.#nodeCount++;
    this.#length += entries.length;
    this.#entries = [];
    this.#entryBytes = 0;
  }

  #writeEntry(listpack: ListpackWriter, entry: Uint8Array, first: Uint8Array): void {
    const isSame = this.#hasSameNames(entry, first);
    const key = this.#key.view;
    this.#id.readFrom(viewOf(entry), 0);
    const { view } = this.#id;
    listpack.integer(BigInt(isSame ? SAME_FIELDS : 0));
    listpack.integer(view.getBigUint64(0) - key.getBigUint64(0));
    listpack.integer(view.getBigUint64(8) - key.getBigUint64(8));
    const fields = openEntry(this.#reader, entry);
    if (!isSame) listpack.integer(BigInt(fields));
    for (let i = 0; i < fields; i++) {
      if (isSame) this.#reader.skip();
      else this.#copyString(listpack);
      this.#copyString(listpack);
    }
    const count = FIXED_NUMBERS + (isSame ? fields : 2 * fields + 1);
    listpack.integer(BigInt(count));
  }

  #hasSameNames(entry: Uint8Array, first: Uint8Array): boolean {
    const [one, other] = [this.#reader, this.#first];
    const fields = openEntry(one, entry);
    if (fields !== openEntry(other, first)) return false;
    for (let i = 0; i < fields; i++) {
      const [at, otherAt] = [one.at, other.at];
      one.skip();
      other.skip();
      if (!equalBytes(entry, at, one.at, first, otherAt, other.at)) return false;
      one.skip();
      other.skip();
    }
    return true;
  }

  /** Appends the reader's next byte string. */
  #copyString(listpack: ListpackWriter): void {
    const reader = this.#reader;
    const length = reader.read();
    this.#range.set(reader.bytes, viewOf(reader.bytes), reader.at, reader.at + length);
    listpack.string(this.#range);
    reader.at += length;
  }
}

/** Moves the reader to the first field of an entry, and returns the number of fields. */
function openEntry(reader: LebReader, entry: Uint8Array): number {
  reader.bytes = entry;
  reader.at = ID_BYTES;
  return reader.read();
}
