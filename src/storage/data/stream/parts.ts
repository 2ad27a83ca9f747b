/**
 * Serializes a stream as a sequence of byte strings ("parts") for digests, snapshots and DUMP, and parses them. The
 * parts do not depend on how the stream is laid out in memory. The first byte of a part is its kind:
 *
 *     0  ids        last id, highest deleted id, entries added (f64)
 *     1  group      name, last delivered id, entries read (f64)
 *     2  consumer   group, name, and optionally the seen time and the active time (f64, ms)
 *     3  pending    group, consumer, id, delivered at (f64, ms), deliveries
 *     4  entry      id, content: field count, then each field and its value
 *
 * Ids are 16 big-endian bytes. Names, fields and values have a length prefix. Lengths and counts are LEB128 integers. A
 * group precedes its consumers, which precede their pending entries. A consumer's times differ between members, so
 * digests exclude them.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteReader, ByteWriter, TruncatedError } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { LebReader } from '#base/leb.ts';
import type { StreamEntries } from './entries.ts';
import { LOWEST, StreamId } from './id.ts';
import { ANY_CONSUMER } from './pending-entries.ts';
import type { Stream } from './stream.ts';

export const PART = { ids: 0, group: 1, consumer: 2, pending: 3, entry: 4 } as const;
export const ID_BYTES = 16;
/** The format level from which snapshots have the times of consumers. */
export const CONSUMER_TIMES_LEVEL = 9;
const TIMES_BYTES = 16;

const names = new LebReader();

/** Returns the end of a part, or the start of its times if it is a consumer that has them. */
export function endOfContent({ bytes, start, end }: ByteRange): number {
  if (bytes[start] !== PART.consumer) return end;
  names.bytes = bytes;
  names.at = start + 1;
  names.skip();
  names.skip();
  return names.at + TIMES_BYTES === end ? names.at : end;
}

/** Receives a part, which is valid until the next call. */
type PartVisitor = (part: ByteRange) => void;

/** Encodes parts. Each caller reuses one instance, so encoding allocates no objects. */
export class PartMaker {
  readonly #part = new ByteRange();
  readonly #writer = new ByteWriter(1024);

  ids(lastId: StreamId, maxDeletedId: StreamId, entriesAdded: number): ByteRange {
    this.#begin(PART.ids);
    this.#id(lastId);
    this.#id(maxDeletedId);
    this.#writer.float64(entriesAdded);
    return this.end();
  }

  group(name: ByteRange, lastDeliveredId: StreamId, entriesRead: number): ByteRange {
    this.#begin(PART.group);
    this.string(name);
    this.#id(lastDeliveredId);
    this.#writer.float64(entriesRead);
    return this.end();
  }

  consumer(
    group: ByteRange,
    name: ByteRange,
    times: { readonly seenAtMs: number; readonly activeAtMs: number } | null = null,
  ): ByteRange {
    this.#begin(PART.consumer);
    this.string(group);
    this.string(name);
    if (times !== null) {
      this.#writer.float64(times.seenAtMs);
      this.#writer.float64(times.activeAtMs);
    }
    return this.end();
  }

  pending(
    group: ByteRange,
    consumer: ByteRange,
    id: StreamId,
    deliveredAtMs: number,
    deliveries: number,
  ): ByteRange {
    this.#begin(PART.pending);
    this.string(group);
    this.string(consumer);
    this.#id(id);
    this.#writer.float64(deliveredAtMs);
    this.#writer.leb128(deliveries);
    return this.end();
  }

  /** Starts an entry part. Follow it with alternating fields and values, and then {@link end}. */
  beginEntry(id: StreamId, fields: number): void {
    this.#begin(PART.entry);
    this.#id(id);
    this.#writer.leb128(fields);
  }

  string({ view, start, end }: ByteRange): void {
    this.#writer.shortBlock(view, start, end);
  }

  end(): ByteRange {
    const { bytes, length } = this.#writer;
    this.#part.set(bytes, viewOf(bytes), 0, length);
    return this.#part;
  }

  #begin(kind: number): void {
    this.#writer.clear();
    this.#writer.uint8(kind);
  }

  #id(id: StreamId): void {
    this.#writer.view(id.view, 0, ID_BYTES);
  }
}

/** Emits the parts of a stream. */
export class StreamPartWriter {
  readonly #maker = new PartMaker();
  readonly #owner = new ByteRange();

  /** Emits all parts of the open stream. */
  emit(stream: Stream, visit: PartVisitor, hasTimes = false): void {
    const { groups, entries } = stream;
    this.#emitGroups(stream, visit, hasTimes);
    for (let more = groups.goTo(0); more; more = groups.next()) {
      const { pending } = groups;
      for (let is = pending.seek(LOWEST, ANY_CONSUMER); is; is = pending.next(ANY_CONSUMER)) {
        visit(this.pending(stream));
      }
    }
    for (let more = entries.seek(LOWEST); more; more = entries.next()) visit(this.entry(stream));
    // The ids come last, because adding entries overwrites them.
    visit(this.#ids(stream));
  }

  /** Emits all parts except entries and pending entries. */
  emitHead(stream: Stream, visit: PartVisitor, hasTimes = false): void {
    visit(this.#ids(stream));
    this.#emitGroups(stream, visit, hasTimes);
  }

  /** Encodes the current pending entry. */
  pending({ groups }: Stream): ByteRange {
    const { id, deliveredAtMs, deliveryCount } = groups.pending;
    groups.readOwnerName(this.#owner);
    return this.#maker.pending(groups.name, this.#owner, id, deliveredAtMs, deliveryCount);
  }

  /** Encodes the current entry. */
  entry({ entries }: Stream): ByteRange {
    const maker = this.#maker;
    maker.beginEntry(entries.id, entries.fieldCount);
    while (entries.nextField()) {
      maker.string(entries.field);
      maker.string(entries.value);
    }
    return maker.end();
  }

  #ids({ lastId, maxDeletedId, entriesAdded }: Stream): ByteRange {
    return this.#maker.ids(lastId, maxDeletedId, entriesAdded);
  }

  #emitGroups({ groups }: Stream, visit: PartVisitor, hasTimes: boolean): void {
    const maker = this.#maker;
    for (let more = groups.goTo(0); more; more = groups.next()) {
      visit(maker.group(groups.name, groups.lastDeliveredId, groups.entriesRead));
      for (let is = groups.goToConsumer(0); is; is = groups.nextConsumer()) {
        visit(maker.consumer(groups.name, groups.consumerName, hasTimes ? groups : null));
      }
    }
  }
}

/** Writes the content of the current entry. `nextField` must not have been called for it yet. */
export function writeContent(entries: StreamEntries, writer: ByteWriter): void {
  const { field, value } = entries;
  writer.leb128(entries.fieldCount);
  while (entries.nextField()) {
    writer.shortBlock(field.view, field.start, field.end);
    writer.shortBlock(value.view, value.start, value.end);
  }
}

/**
 * Adds a part to the open stream. Returns false if the part is invalid or a duplicate; the caller must then discard the
 * stream.
 */
export function readPart(stream: Stream, { bytes, start, end }: ByteRange): boolean {
  try {
    return new PartReader(stream, bytes, start, end).read();
  } catch (error) {
    if (error instanceof TruncatedError) return false;
    throw error;
  }
}

class PartReader {
  readonly #stream: Stream;
  readonly #reader: ByteReader;
  readonly #bytes: Uint8Array;
  readonly #id = new StreamId();
  /** The byte string read last. */
  #start = 0;
  #end = 0;

  constructor(stream: Stream, bytes: Uint8Array, start: number, end: number) {
    this.#stream = stream;
    this.#bytes = bytes;
    this.#reader = new ByteReader(bytes, start, end);
  }

  read(): boolean {
    const isNew = this.#readKind(this.#reader.uint8());
    return isNew && this.#reader.left === 0;
  }

  #readKind(kind: number): boolean {
    const stream = this.#stream;
    switch (kind) {
      case PART.ids: {
        this.#readId(this.#id);
        const maxDeletedId = new StreamId();
        this.#readId(maxDeletedId);
        stream.setIds(this.#id, this.#count(), maxDeletedId);
        return true;
      }
      case PART.group:
        return this.#group();
      case PART.consumer:
        return this.#consumer();
      case PART.pending:
        return this.#pending();
      case PART.entry: {
        this.#readId(this.#id);
        const content = this.#reader.at;
        this.#skipContent();
        return stream.put(this.#id, this.#bytes, content, this.#reader.at);
      }
      default:
        return false;
    }
  }

  #group(): boolean {
    const { groups } = this.#stream;
    this.#readBytes();
    const start = this.#start;
    const end = this.#end;
    this.#readId(this.#id);
    const entriesRead = this.#reader.float64();
    if (groups.find(this.#bytes, start, end) || !Number.isFinite(entriesRead)) return false;
    groups.create(this.#bytes, start, end, this.#id, entriesRead);
    return true;
  }

  #consumer(): boolean {
    const { groups } = this.#stream;
    this.#readBytes();
    if (!groups.find(this.#bytes, this.#start, this.#end)) return false;
    this.#readBytes();
    if (groups.findConsumer(this.#bytes, this.#start, this.#end)) return false;
    groups.createConsumer(this.#bytes, this.#start, this.#end, 0);
    if (this.#reader.left === TIMES_BYTES) {
      groups.setSeen(this.#count());
      groups.setActive(this.#count());
    }
    return true;
  }

  #pending(): boolean {
    const { groups } = this.#stream;
    this.#readBytes();
    if (!groups.find(this.#bytes, this.#start, this.#end)) return false;
    this.#readBytes();
    if (!groups.findConsumer(this.#bytes, this.#start, this.#end)) return false;
    this.#readId(this.#id);
    const deliveredAtMs = this.#reader.float64();
    const deliveries = this.#reader.leb128();
    if (!Number.isFinite(deliveredAtMs) || groups.pending.find(this.#id)) return false;
    groups.addPending(this.#id, deliveredAtMs, deliveries);
    if (deliveredAtMs > groups.activeAtMs) groups.setActive(deliveredAtMs);
    return true;
  }

  #skipContent(): void {
    for (let left = this.#reader.leb128() * 2; left > 0; left--) this.#readBytes();
  }

  #readId(id: StreamId): void {
    const at = this.#reader.skip(ID_BYTES);
    id.readFrom(viewOf(this.#bytes), at);
  }

  #count(): number {
    const count = this.#reader.float64();
    return Number.isFinite(count) ? count : 0;
  }

  #readBytes(): void {
    this.#start = this.#reader.skipShortBlock();
    this.#end = this.#reader.at;
  }
}
