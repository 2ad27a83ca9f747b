/** Writes a stream in the RDB format of Redis 7.0 and later, from its stream parts (storage/data/stream/parts.ts). */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, equalBytes, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { reportedDeliveryCount } from '#storage/data/stream/delivery.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { PART } from '#storage/data/stream/parts.ts';
import { ListpackWriter } from './encodings/listpack-writer.ts';
import { writeInteger64, writeLength } from './lengths.ts';

const ID_BYTES = 16;
const SAME_FIELDS = 2;
/** The number of elements in an entry besides its fields and values: the flags and the two halves of the ID. */
const FIXED_NUMBERS = 3;
const NODE_ENTRIES = 100;
const NODE_BYTES = 4096;

/** Returns when a consumer was last seen, in milliseconds since the epoch. It is used for parts without that time. */
export type SeenTimes = (group: Uint8Array, consumer: Uint8Array) => number;

interface Consumer {
  readonly name: Uint8Array;
  readonly ids: ByteWriter;
  /** 0 if the part has no times. */
  readonly seenAtMs: number;
}

interface Group {
  readonly name: Uint8Array;
  /** The last delivered ID and the entries-read counter. */
  readonly head: Uint8Array;
  readonly pending: ByteWriter;
  pendingCount: number;
  readonly consumers: Map<string, Consumer>;
}

export class StreamWriter {
  readonly #groups = new Map<string, Group>();
  readonly #nodes = new ByteWriter(4096);
  #nodeCount = 0;
  readonly #range = new ByteRange();
  readonly #reader = new LebReader();
  /** The stream's metadata: the last ID, the maximum deleted ID and the entries-added counter. */
  #ids = new Uint8Array(0);
  readonly #firstId = new StreamId();
  #length = 0;
  // The current node.
  readonly #key = new StreamId();
  readonly #id = new StreamId();
  #entries: Uint8Array[] = [];
  #entryBytes = 0;

  /** The number of bytes that the entries added so far occupy. */
  get length(): number {
    return this.#nodes.length + this.#entryBytes;
  }

  add({ bytes, start, end }: ByteRange): void {
    const kind = bytes[start];
    const reader = this.#reader;
    reader.bytes = bytes;
    reader.at = start + 1;
    if (kind === PART.entry) {
      if (this.#entries.length === NODE_ENTRIES || this.#entryBytes >= NODE_BYTES) this.#endNode();
      this.#entries.push(bytes.slice(start + 1, end));
      this.#entryBytes += end - start;
      return;
    }
    if (kind === PART.ids) {
      this.#ids = bytes.slice(start + 1, end);
      return;
    }
    const name = this.#name();
    const key = latin1(name);
    if (kind === PART.group) {
      const head = bytes.slice(reader.at, end);
      const pending = new ByteWriter();
      this.#groups.set(key, { name, head, pending, pendingCount: 0, consumers: new Map() });
      return;
    }
    const group = this.#groups.get(key);
    invariant(group !== undefined, 'a group precedes its consumers and pending entries');
    const consumer = this.#name();
    if (kind === PART.consumer) {
      const seenAtMs = reader.at < end ? viewOf(bytes).getFloat64(reader.at, true) : 0;
      group.consumers.set(latin1(consumer), {
        name: consumer,
        ids: new ByteWriter(),
        seenAtMs: Number.isFinite(seenAtMs) ? seenAtMs : 0,
      });
      return;
    }
    const { at } = reader;
    const { pending } = group;
    group.consumers.get(latin1(consumer))?.ids.raw(bytes, at, at + ID_BYTES);
    pending.raw(bytes, at, at + ID_BYTES);
    pending.bigInt64(BigInt(Math.floor(viewOf(bytes).getFloat64(at + ID_BYTES, true))));
    reader.at = at + ID_BYTES + 8;
    writeInteger64(pending, BigInt(reportedDeliveryCount(reader.read())));
    group.pendingCount++;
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
    writeLength(out, this.#groups.size);
    for (const group of this.#groups.values()) this.#writeGroup(out, group, seenAtMs);
  }

  #writeGroup(
    out: ByteWriter,
    { name, head, pending, pendingCount, consumers }: Group,
    seenAtMs: SeenTimes,
  ): void {
    writeBytes(out, name, name.length);
    writeId(out, viewOf(head), 0);
    writeInteger64(out, BigInt(viewOf(head).getFloat64(ID_BYTES, true)));
    writeLength(out, pendingCount);
    out.raw(pending.bytes, 0, pending.length);
    writeLength(out, consumers.size);
    for (const consumer of consumers.values()) {
      writeBytes(out, consumer.name, consumer.name.length);
      out.bigInt64(BigInt(Math.floor(consumer.seenAtMs || seenAtMs(name, consumer.name))));
      writeLength(out, consumer.ids.length / ID_BYTES);
      out.raw(consumer.ids.bytes, 0, consumer.ids.length);
    }
  }

  #endNode(): void {
    const entries = this.#entries;
    if (entries.length === 0) return;
    const listpack = new ListpackWriter();
    const [first] = entries;
    const names = this.#namesOf(first);
    this.#key.readFrom(viewOf(first), 0);
    if (this.#length === 0) this.#firstId.copyFrom(this.#key);
    listpack.integer(BigInt(entries.length));
    listpack.integer(0n);
    listpack.integer(BigInt(names.length));
    for (const name of names) this.#string(listpack, name, 0, name.length);
    listpack.integer(0n);
    for (const entry of entries) this.#writeEntry(listpack, entry, names);
    const out = this.#nodes;
    writeBytes(out, first, ID_BYTES);
    const packed = listpack.finish();
    writeBytes(out, packed.bytes, packed.length);
    this.#nodeCount++;
    this.#length += entries.length;
    this.#entries = [];
    this.#entryBytes = 0;
  }

  #writeEntry(listpack: ListpackWriter, entry: Uint8Array, names: readonly Uint8Array[]): void {
    const own = this.#namesOf(entry);
    const isSame =
      own.length === names.length &&
      own.every((name, i) => equalBytes(name, 0, name.length, names[i], 0, names[i].length));
    const key = this.#key.view;
    this.#id.readFrom(viewOf(entry), 0);
    const { view } = this.#id;
    listpack.integer(BigInt(isSame ? SAME_FIELDS : 0));
    listpack.integer(view.getBigUint64(0) - key.getBigUint64(0));
    listpack.integer(view.getBigUint64(8) - key.getBigUint64(8));
    if (!isSame) listpack.integer(BigInt(own.length));
    const reader = this.#reader;
    reader.bytes = entry;
    reader.at = ID_BYTES;
    const fields = reader.read();
    for (let i = 0; i < fields * 2; i++) {
      const length = reader.read();
      // Fields and values alternate.
      if (i % 2 === 1 || !isSame) this.#string(listpack, entry, reader.at, reader.at + length);
      reader.at += length;
    }
    const count = FIXED_NUMBERS + (isSame ? fields : 2 * fields + 1);
    listpack.integer(BigInt(count));
  }

  #namesOf(entry: Uint8Array): Uint8Array[] {
    const reader = this.#reader;
    reader.bytes = entry;
    reader.at = ID_BYTES;
    const names: Uint8Array[] = [];
    for (let left = reader.read(); left > 0; left--) {
      names.push(this.#name());
      reader.skip();
    }
    return names;
  }

  /** Returns a copy of the next byte string. */
  #name(): Uint8Array {
    const reader = this.#reader;
    const length = reader.read();
    const start = reader.at;
    reader.at = start + length;
    return reader.bytes.slice(start, start + length);
  }

  #string(listpack: ListpackWriter, bytes: Uint8Array, start: number, end: number): void {
    this.#range.set(bytes, viewOf(bytes), start, end);
    listpack.string(this.#range);
  }
}

function writeBytes(out: ByteWriter, bytes: Uint8Array, length: number): void {
  writeLength(out, length);
  out.raw(bytes, 0, length);
}

function writeId(out: ByteWriter, view: DataView, at: number): void {
  writeInteger64(out, view.getBigUint64(at));
  writeInteger64(out, view.getBigUint64(at + 8));
}
