/** The digest of one large value (content-digest.ts), made in steps. It is good until the key changes. */
import { unreachable } from '#base/invariant.ts';
import { ANY_CONSUMER } from '#node/data/stream/pending-entries.ts';
import { LOWEST, StreamId } from '#node/data/stream/id.ts';
import { StreamPartWriter } from '#node/data/stream/parts.ts';
import { ContentDigest } from './content-digest.ts';
import { CHUNK_BYTES, VALUE_TYPES } from '#node/keyspace/record.ts';
import type { RecordReader } from '#node/keyspace/transfer/record-reader.ts';
import type { Values } from '#node/keyspace/values.ts';

/** Coming to a key or an element takes about as long as hashing so many bytes. */
export const VISIT_BYTES = 128;
/** Elements of a table that are looked for at a time. */
const SCANNED_AT_ONCE = 64;

const parts = new StreamPartWriter();

export class ValueDigest {
  /** Of the key, one character a byte. */
  readonly name: string;
  readonly content = new ContentDigest();
  isDone = false;
  /** What it has cost until now. */
  bytes = 0;
  #mostBytes = 0;
  /** Where it goes on: an index, a rank or a hash; in a stream an id. */
  #at = 0;
  readonly #id = new StreamId();

  constructor(name: string) {
    this.name = name;
  }

  /** Digests about so many bytes more of the value, which the reader is at. */
  step(reader: RecordReader, maxBytes: number): void {
    this.#mostBytes = this.bytes + maxBytes;
    this.content.begin(reader.type, reader.expiresAtMs, reader.key);
    const size = this.#goOn(reader);
    if (size === null) return;
    this.content.addSize(size);
    this.isDone = true;
  }

  /** The size of the value when that was all of it. */
  #goOn({ type, value, values }: RecordReader): number | null {
    const { content } = this;
    const { hash, set, list, sortedSet } = values;
    switch (type) {
      case VALUE_TYPES.string:
        for (let at = value.start + this.#at * CHUNK_BYTES; at < value.end; at += CHUNK_BYTES) {
          if (!this.#affords(CHUNK_BYTES)) return null;
          content.addChunk(this.#at++, value.view, at, Math.min(at + CHUNK_BYTES, value.end));
        }
        return value.length;
      case VALUE_TYPES.hash:
        return this.#scan(hash, () => {
          content.addField(hash.field, hash.value);
          this.bytes += VISIT_BYTES + hash.field.length + hash.value.length;
        });
      case VALUE_TYPES.set:
        return this.#scan(set, () => {
          content.addMember(set.member);
          this.bytes += VISIT_BYTES + set.member.length;
        });
      case VALUE_TYPES.list:
        for (let more = list.seek(this.#at); more; more = list.next()) {
          if (!this.#affords(list.element.length)) return null;
          content.addElement(this.#at++, list.element);
        }
        return list.size;
      case VALUE_TYPES.zset:
        for (let more = sortedSet.seek(this.#at); more; more = sortedSet.next()) {
          if (!this.#affords(sortedSet.member.length)) return null;
          content.addScored(sortedSet.score, sortedSet.member);
          this.#at++;
        }
        return sortedSet.size;
      case VALUE_TYPES.stream:
        return this.#stream(values);
      default:
        return unreachable(type);
    }
  }

  /** Counts an element of this length, unless the step is over. */
  #affords(length: number): boolean {
    if (this.bytes >= this.#mostBytes) return false;
    this.bytes += VISIT_BYTES + length;
    return true;
  }

  #scan(table: Values['hash' | 'set'], visit: () => void): number | null {
    do this.#at = table.scan(this.#at, SCANNED_AT_ONCE, visit);
    while (this.#at !== 0 && this.bytes < this.#mostBytes);
    return this.#at === 0 ? table.size : null;
  }

  /** Groups and what is pending there come last, in one go, as they are copied. */
  #stream({ stream }: Values): number | null {
    const { content } = this;
    const { entries, groups } = stream;
    for (let more = entries.seek(this.#id); more; more = entries.next()) {
      this.#id.copyFrom(entries.id);
      const part = parts.entry(stream);
      if (!this.#affords(part.length)) return null;
      content.addPart(part);
    }
    parts.giveHead(stream, (part) => content.addPart(part));
    const { pending } = groups;
    for (let more = groups.goTo(0); more; more = groups.next()) {
      for (let is = pending.seek(LOWEST, ANY_CONSUMER); is; is = pending.next(ANY_CONSUMER)) {
        content.addPart(parts.pending(stream));
        this.bytes += VISIT_BYTES;
      }
    }
    return stream.size;
  }
}
