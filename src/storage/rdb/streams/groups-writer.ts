/**
 * Writes the consumer groups of a stream in RDB format. The format lists each pending entry under its group and again
 * under its consumer, so the parts are buffered. Only groups and the consumers with pending entries take a map entry.
 */
import { ByteWriter, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { reportedDeliveryCount } from '#storage/data/stream/delivery.ts';
import { ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import { writeBytes, writeId, writeInteger64, writeLength } from '#storage/rdb/lengths.ts';

/** Returns when a consumer was last seen, in milliseconds since the epoch. It is used for parts without that time. */
export type SeenTimes = (group: Uint8Array, consumer: Uint8Array) => number;

/** A map entry and its key, besides the characters. */
const MAP_ENTRY_BYTES = 96;
/**
 * Each record starts with the offsets of the next record in its group and in its consumer; 0 ends a list. The head of a
 * list has the offset of its last record, and its length.
 */
const [NEXT, NEXT_OWNED, LINKS_BYTES] = [0, 4, 8];
const [LAST, COUNT, HEAD_BYTES] = [4, 8, 12];

export class GroupsWriter {
  heapBytes = 0;
  /** The heads of lists, and the records of groups, consumers and pending entries. */
  readonly #records = new ByteWriter();
  /** By name: the offset of the heads of the group's consumers and pending entries, which its part follows. */
  readonly #groups = new Map<string, number>();
  /** By group offset and consumer name: the offset of the head of its pending entries. */
  readonly #owners = new Map<string, number>();
  readonly #reader = new LebReader();

  get length(): number {
    return this.#records.length;
  }

  /** Adds the part of a group, a consumer or a pending entry. */
  add(bytes: Uint8Array, start: number, end: number): void {
    const records = this.#records;
    const reader = this.#reader;
    reader.bytes = bytes;
    reader.at = start + 1;
    const name = latin1(this.#readName());
    if (bytes[start] === PART.group) {
      this.#remember(this.#groups, name, this.#allocate(2 * HEAD_BYTES));
      records.raw(bytes, start + 1, end);
      return;
    }
    const group = this.#groups.get(name);
    invariant(group !== undefined, 'a group precedes its consumers and pending entries');
    const consumer = this.#readName();
    if (bytes[start] === PART.consumer) {
      const seenAtMs = reader.at < end ? viewOf(bytes).getFloat64(reader.at, true) : 0;
      this.#link(group, NEXT, this.#allocate(NEXT_OWNED));
      records.float64(Number.isFinite(seenAtMs) ? seenAtMs : 0);
      records.leb128(consumer.length);
      records.raw(consumer);
      return;
    }
    const key = `${group} ${latin1(consumer)}`;
    const owner =
      this.#owners.get(key) ?? this.#remember(this.#owners, key, this.#allocate(HEAD_BYTES));
    const pending = this.#allocate(LINKS_BYTES);
    records.raw(bytes, reader.at, end);
    this.#link(group + HEAD_BYTES, NEXT, pending);
    this.#link(owner, NEXT_OWNED, pending);
  }

  finish(out: ByteWriter, seenAtMs: SeenTimes): void {
    const reader = this.#reader;
    const { bytes } = this.#records;
    const view = viewOf(bytes);
    reader.bytes = bytes;
    writeLength(out, this.#groups.size);
    for (const group of this.#groups.values()) {
      reader.at = group + 2 * HEAD_BYTES;
      const name = this.#readName();
      writeBytes(out, name);
      writeId(out, view, reader.at);
      writeInteger64(out, BigInt(view.getFloat64(reader.at + ID_BYTES, true)));
      this.#writeList(out, group + HEAD_BYTES, NEXT, (pending) => {
        const at = pending + LINKS_BYTES;
        out.view(view, at, at + ID_BYTES);
        out.bigInt64(BigInt(Math.floor(view.getFloat64(at + ID_BYTES, true))));
        reader.at = at + ID_BYTES + 8;
        writeInteger64(out, BigInt(reportedDeliveryCount(reader.read())));
      });
      this.#writeList(out, group, NEXT, (consumer) => {
        const storedMs = view.getFloat64(consumer + NEXT_OWNED, true);
        reader.at = consumer + NEXT_OWNED + 8;
        const consumerName = this.#readName();
        writeBytes(out, consumerName);
        out.bigInt64(BigInt(Math.floor(storedMs || seenAtMs(name, consumerName))));
        const owner = this.#owners.get(`${group} ${latin1(consumerName)}`);
        if (owner === undefined) writeLength(out, 0);
        else
          this.#writeList(out, owner, NEXT_OWNED, (pending) =>
            out.view(view, pending + LINKS_BYTES, pending + LINKS_BYTES + ID_BYTES),
          );
      });
    }
  }

  /** Writes the length of a list, and then each of its records. */
  #writeList(out: ByteWriter, head: number, link: number, write: (record: number) => void): void {
    const view = viewOf(this.#records.bytes);
    writeLength(out, view.getUint32(head + COUNT));
    for (let at = view.getUint32(head); at !== 0; at = view.getUint32(at + link)) write(at);
  }

  #link(head: number, link: number, record: number): void {
    const view = viewOf(this.#records.bytes);
    const last = view.getUint32(head + LAST);
    view.setUint32(last === 0 ? head : last + link, record);
    view.setUint32(head + LAST, record);
    view.setUint32(head + COUNT, view.getUint32(head + COUNT) + 1);
  }

  /** Appends zeros and returns their offset. */
  #allocate(bytes: number): number {
    const at = this.#records.length;
    for (let left = bytes; left > 0; left -= 4) this.#records.uint32(0);
    return at;
  }

  #remember(offsets: Map<string, number>, key: string, offset: number): number {
    offsets.set(key, offset);
    this.heapBytes += MAP_ENTRY_BYTES + key.length;
    return offset;
  }

  #readName(): Uint8Array {
    const reader = this.#reader;
    const length = reader.read();
    reader.at += length;
    return reader.bytes.subarray(reader.at - length, reader.at);
  }
}
