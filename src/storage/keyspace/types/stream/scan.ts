/** Writes a large stream to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, equalBytes } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { HIGHEST, LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { StreamPartWriter } from '#storage/data/stream/parts.ts';
import { ANY_CONSUMER } from '#storage/data/stream/pending-entries.ts';
import type { Stream } from '#storage/data/stream/stream.ts';
import {
  type Opening,
  OpenValue,
  type ScannedValues,
} from '#storage/keyspace/transfer/open-value.ts';

/** The range of IDs that remain to be emitted, for entries or for a group's pending entries. */
class IdRange {
  readonly from = new StreamId();
  readonly to = new StreamId();
  isDone = false;
  /** IDs in the range to skip: they were added during the scan, or emitted early because they changed. */
  readonly others = new Set<string>();

  /** True if the entry with this ID, if it exists, remains to be emitted. */
  covers(id: StreamId): boolean {
    if (this.isDone || id.compare(this.from) < 0 || id.compare(this.to) > 0) return false;
    return this.others.size === 0 || !this.others.has(id.toString());
  }

  /** Marks all IDs up to this one as emitted. */
  markEmittedTo(id: StreamId): void {
    this.from.copyFrom(id);
    if (!this.from.increment()) this.isDone = true;
  }
}

interface OpenGroup {
  readonly name: Uint8Array;
  readonly pending: IdRange;
}

/**
 * Emits a stream in ID order: the pending entries of each group, and then the entries. Metadata, groups and consumers
 * are copied at the start, because they change constantly.
 */
export class StreamScan extends OpenValue {
  readonly #stream: Stream;
  readonly #parts = new StreamPartWriter();
  /** The parts that were copied at the start, each after its length; null once they are emitted. */
  #head: ByteWriter | null;
  readonly #groups: OpenGroup[] = [];
  readonly #entries = new IdRange();
  readonly #range = new ByteRange();

  constructor(opening: Opening) {
    super(opening, opening.size);
    const stream = opening.store.reader.values.stream;
    this.#stream = stream;
    const { groups, entries } = stream;
    stream.open(this.address);
    const head = new ByteWriter();
    this.#head = head;
    this.#parts.emitHead(
      stream,
      ({ bytes, start, end }) => head.block(bytes, start, end),
      opening.visitor?.keepsConsumerTimes,
    );
    for (let more = groups.goTo(0); more; more = groups.next()) {
      if (groups.pendingCount === 0) continue;
      const { bytes, start, end } = groups.name;
      const pending = new IdRange();
      groups.pending.seekLast();
      pending.to.copyFrom(groups.pending.id);
      this.#groups.push({ name: bytes.slice(start, end), pending });
    }
    this.#entries.isDone = !entries.seekBack(HIGHEST);
    this.#entries.to.copyFrom(entries.id);
  }

  override slice(budget: number): void {
    const limit = this.cost + budget;
    this.#emitHead();
    this.#stream.open(this.address);
    for (const group of this.#groups) if (this.cost < limit) this.#slicePending(group, limit);
    if (this.cost < limit) this.#sliceEntries(limit);
    const isThrough = this.#entries.isDone && this.#groups.every(({ pending }) => pending.isDone);
    invariant(!isThrough || this.left === 0, 'each part of a stream is emitted exactly once');
  }

  /** Called before the entry with this ID is deleted or added. */
  beforeEntry(id: StreamId): void {
    const range = this.#entries;
    if (!range.covers(id)) return;
    this.#emitHead();
    const { entries } = this.#stream;
    this.#stream.open(this.address);
    if (entries.find(id)) this.#emit(this.#parts.entry(this.#stream));
    range.others.add(id.toString());
  }

  /** Called before the first `count` entries are deleted. */
  beforeFirst(count: number): void {
    const range = this.#entries;
    const { entries } = this.#stream;
    this.#emitHead();
    this.#stream.open(this.address);
    let more = entries.seek(LOWEST);
    for (let i = 0; i < count && more; i++) {
      if (range.covers(entries.id)) {
        this.#emit(this.#parts.entry(this.#stream));
        range.markEmittedTo(entries.id);
      }
      more = entries.next();
    }
  }

  /** Called before the pending entry with this ID in the named group is added, changed or removed. */
  beforePending(name: ByteRange, id: StreamId): void {
    const group = this.#groupOf(name);
    if (group === undefined || !group.pending.covers(id)) return;
    this.#emitHead();
    const { groups } = this.#stream;
    this.#stream.open(this.address);
    groups.find(group.name, 0, group.name.length);
    if (groups.pending.find(id)) this.#emit(this.#parts.pending(this.#stream));
    group.pending.others.add(id.toString());
  }

  /** Called before the named group is deleted. */
  beforeGroup(name: ByteRange): void {
    const group = this.#groupOf(name);
    if (group === undefined) return;
    this.#emitHead();
    this.#stream.open(this.address);
    this.#slicePending(group, Infinity);
  }

  #groupOf({ bytes, start, end }: ByteRange): OpenGroup | undefined {
    return this.#groups.find(({ name }) => equalBytes(name, 0, name.length, bytes, start, end));
  }

  #slicePending({ name, pending: range }: OpenGroup, limit: number): void {
    if (range.isDone) return;
    const { groups } = this.#stream;
    const { pending } = groups;
    const isThere = groups.find(name, 0, name.length);
    let more = isThere && pending.seek(range.from, ANY_CONSUMER);
    while (more && pending.id.compare(range.to) <= 0) {
      if (this.cost >= limit) return;
      if (range.covers(pending.id)) this.#emit(this.#parts.pending(this.#stream));
      else this.cost++;
      range.markEmittedTo(pending.id);
      more = pending.next(ANY_CONSUMER);
    }
    range.isDone = true;
  }

  #sliceEntries(limit: number): void {
    const range = this.#entries;
    if (range.isDone) return;
    const { entries } = this.#stream;
    let more = entries.seek(range.from);
    while (more && entries.id.compare(range.to) <= 0) {
      if (this.cost >= limit) return;
      if (range.covers(entries.id)) this.#emit(this.#parts.entry(this.#stream));
      else this.cost++;
      range.markEmittedTo(entries.id);
      more = entries.next();
    }
    range.isDone = true;
  }

  #emitHead(): void {
    const head = this.#head;
    if (head === null) return;
    this.#head = null;
    const view = viewOf(head.bytes);
    for (let end = 0; end < head.length;) {
      const start = end + 4;
      end = start + view.getUint32(end, true);
      this.#range.set(head.bytes, view, start, end);
      this.#emit(this.#range);
    }
  }

  #emit(part: ByteRange): void {
    this.visitor?.part(this, part);
    this.count(part.length);
  }
}

/** Returns the scan of the stream at this root, or null if the stream is not being emitted. */
export function streamScanAt(large: ScannedValues, root: number): StreamScan | null {
  if (!large.any) return null;
  const value = large.at(root);
  return value instanceof StreamScan ? value : null;
}
