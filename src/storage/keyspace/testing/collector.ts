/**
 * A snapshot scan visitor for tests. It reassembles the emitted values and throws if a key or element is emitted twice.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import {
  CHUNK_BYTES,
  ENCODING_TIMED,
  TYPE_HASH,
  TYPE_NAMES,
  type TypeName,
} from '#storage/keyspace/record.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { KeyedHead } from '#storage/keyspace/transfer/record-visitor.ts';
import type { LargeValue, ScanVisitor } from '#storage/keyspace/transfer/scan-visitor.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import { describeRecord } from './driver.ts';
import { describe, hashOf, type ModelValue } from './model.ts';
import { streamOf } from './stream-model.ts';

interface Begun {
  readonly key: string;
  readonly expiresAtMs: number;
  size: number;
  /** A hash whose fields may expire. */
  readonly isTimed: boolean;
  readonly parts: Map<string | number, string | number>;
}

export class Collector implements ScanVisitor {
  /** The number of emitted parts of large values, and the number of records that were emitted in one piece. */
  parts = 0;
  wholes = 0;
  readonly #whole = new Map<string, string>();
  readonly #begun: Begun[] = [];
  readonly #numbered: Begun[] = [];
  readonly #types: TypeName[] = [];
  readonly #names = new Set<string>();

  /** Each key with its content, in the format of `Driver.describeAll`. Incomplete values are omitted. */
  get seen(): Map<string, string> {
    const seen = new Map(this.#whole);
    for (const [number, begun] of this.#begun.entries()) {
      const value = valueOf(this.#types[number], begun);
      if (value !== null) seen.set(begun.key, describe({ value, expiresAtMs: begun.expiresAtMs }));
    }
    return seen;
  }

  whole(record: RecordReader): void {
    const [key, held] = describeRecord(record);
    this.#checkNew(key);
    this.#whole.set(key, held);
    this.wholes++;
  }

  beginWhole(record: KeyedHead): ElementVisitor {
    const begun = this.#start(record, 0);
    const add = (name: string | number, content: string | number): void => {
      begun.parts.set(name, content);
    };
    this.wholes++;
    return {
      addString: (value) => {
        begun.size = value.length;
        if (value.length > 0) add(0, shown(value));
      },
      addSize: (size) => {
        begun.size = size;
      },
      addField: (field, value) => add(shown(field), shown(value)),
      addMember: (member) => add(shown(member), ''),
      addScored: (score, member) => add(shown(member), score),
      addElement: (index, element) => add(index, shown(element)),
      addPart: (part) => add(shown(part), ''),
    };
  }

  begin(record: KeyedHead, { number, size }: LargeValue): void {
    invariant(number === this.#numbered.length, 'large values are numbered in their order');
    this.#numbered.push(this.#start(record, size));
  }

  #start(record: KeyedHead, size: number): Begun {
    const { bytes, start, end } = record.key;
    const key = latin1(bytes, start, end);
    this.#checkNew(key);
    const { expiresAtMs, encoding, type } = record;
    this.#types.push(TYPE_NAMES[type]);
    const isTimed = type === TYPE_HASH && (encoding & ENCODING_TIMED) !== 0;
    const begun = { key, expiresAtMs, size, isTimed, parts: new Map() };
    this.#begun.push(begun);
    return begun;
  }

  chunk({ number }: LargeValue, index: number, view: DataView, start: number, end: number): void {
    this.#add(number, index, latin1(new Uint8Array(view.buffer, start, end - start)));
  }

  field({ number }: LargeValue, field: ByteRange, content: ByteRange): void {
    this.#add(number, shown(field), shown(content));
  }

  member({ number }: LargeValue, member: ByteRange): void {
    this.#add(number, shown(member), '');
  }

  scored({ number }: LargeValue, score: number, member: ByteRange): void {
    this.#add(number, shown(member), score);
  }

  element({ number }: LargeValue, index: number, element: ByteRange): void {
    this.#add(number, index, shown(element));
  }

  part({ number }: LargeValue, part: ByteRange): void {
    this.#add(number, shown(part), '');
  }

  #add(number: number, name: string | number, content: string | number): void {
    const { key, parts, size } = this.#numbered[number];
    invariant(!parts.has(name), `${name} of ${key} is emitted only once`);
    invariant(parts.size < size, `${key} emits no more parts than its size`);
    parts.set(name, content);
    this.parts++;
  }

  #checkNew(key: string): void {
    invariant(!this.#names.has(key), `${key} is emitted only once`);
    this.#names.add(key);
  }
}

/** Returns null if the value is incomplete. */
function valueOf(type: TypeName, { parts, size, isTimed }: Begun): ModelValue | null {
  const ordered = [...parts].sort(([a], [b]) => Number(a) - Number(b));
  const texts = ordered.map(([, content]) => String(content));
  if (type === 'string') {
    return parts.size < Math.ceil(size / CHUNK_BYTES) ? null : { type, text: texts.join('') };
  }
  if (parts.size < size) return null;
  const names = [...parts.keys()].map(String);
  switch (type) {
    case 'hash':
      return hashOf(
        [...parts].map(([field, content]) => [String(field), String(content)]),
        isTimed,
      );
    case 'list':
      return { type, elements: texts };
    case 'set':
      return { type, members: new Set(names) };
    case 'zset':
      return { type, scores: new Map([...parts].map(([m, s]) => [String(m), Number(s)])) };
    case 'stream':
      return streamOf(names);
    default:
      throw new Error(`the model has no type ${type}`);
  }
}

function shown({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}
