/** Wraps a keyspace for tests, with Latin-1 strings as keys and values. */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { StreamPartWriter } from '#storage/data/stream/parts.ts';
import { testArena } from '#storage/data/testing/arena.ts';
import { DATABASE_COUNT, prefixOf } from '#storage/keyspace/databases.ts';
import { type ElementVisitor, Keyspace } from '#storage/keyspace/keyspace.ts';
import { ENCODING_TIMED, TYPE_NAMES, type TypeName } from '#storage/keyspace/record.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { Values } from '#storage/keyspace/values.ts';
import { testTier } from './memory-file.ts';
import { describe, hashOf, type ModelKey, type ModelValue } from './model.ts';
import { streamOf } from './stream-model.ts';

export class Driver {
  readonly keyspace: Keyspace;

  constructor(
    role: 'primary' | 'replica',
    hashSeed: readonly [number, number] = [1, 2],
    tier = testTier(),
  ) {
    this.keyspace = new Keyspace({ hashSeed, arena: testArena(), tier });
    this.keyspace.role = role;
    this.keyspace.recording = role === 'primary';
    this.keyspace.nowMs = 1_000_000;
  }

  /** Returns the key's value and expiry, or null if it does not exist. */
  find(key: string): ModelKey | null {
    const { keyspace } = this;
    const type = keyspace.find(fromLatin1(key), 0, key.length);
    if (type === 'none') return null;
    const { hashes, lists, sets, sortedSets } = keyspace;
    const stream = (visit: (part: ByteRange) => void): void => {
      keyspace.visitFound({ ...NO_VISITOR, addPart: visit });
    };
    const values = { hash: hashes, list: lists, set: sets, sortedSet: sortedSets, stream };
    const value = type === 'hash' ? this.#hash() : valueOf(type, keyspace.value, values, false);
    return { value, expiresAtMs: keyspace.expiresAtMs };
  }

  /** Returns the hash that was found last, without expired fields. */
  #hash(): ModelValue {
    const { hashes } = this.keyspace;
    const hash: ModelValue = { type: 'hash', fields: new Map(), times: new Map() };
    for (let more = hashes.first(); more; more = hashes.next()) {
      const field = shown(hashes.field);
      hash.fields.set(field, shown(hashes.value));
      if (hashes.expiresAtMs !== 0) hash.times.set(field, hashes.expiresAtMs);
    }
    return hash;
  }

  /** Returns the key's string value, or null if it does not hold a string. */
  get(key: string): string | null {
    const value = this.find(key)?.value;
    return value?.type === 'string' ? value.text : null;
  }

  /** Describes every unexpired key and its content. */
  describeAll(): Map<string, string> {
    const keys: string[] = [];
    for (let physicalDb = 0; physicalDb < DATABASE_COUNT; physicalDb++) {
      const before = physicalDb === 0 ? '' : latin1(prefixOf(physicalDb));
      this.keyspace.forEachKey(physicalDb, (bytes, start, end) => {
        keys.push(before + latin1(bytes, start, end));
      });
    }
    const out = new Map<string, string>();
    for (const key of keys) {
      const held = this.find(key);
      if (held !== null) out.set(key, describe(held));
    }
    return out;
  }

  set(key: string, value: string, expiresAtMs = 0): void {
    const [k, v] = [fromLatin1(key), fromLatin1(value)];
    this.keyspace.setString(k, 0, k.length, v, 0, v.length, expiresAtMs);
  }

  overwrite(key: string, offset: number, value: string): number {
    const [k, v] = [fromLatin1(key), fromLatin1(value)];
    return this.keyspace.overwrite(k, 0, k.length, offset, v, 0, v.length);
  }

  hashSet(key: string, field: string, value: string): boolean {
    const [k, f, v] = [fromLatin1(key), fromLatin1(field), fromLatin1(value)];
    return this.keyspace.hashes.set(k, 0, k.length, f, 0, f.length, v, 0, v.length);
  }

  hashSetUntil(key: string, field: string, atMs: number, value: string): boolean {
    const [k, f, v] = [fromLatin1(key), fromLatin1(field), fromLatin1(value)];
    const { hashes } = this.keyspace;
    return hashes.setUntil(k, 0, k.length, f, 0, f.length, atMs, v, 0, v.length);
  }

  hashExpire(key: string, field: string, atMs: number): void {
    const [k, f] = [fromLatin1(key), fromLatin1(field)];
    this.keyspace.hashes.expire(k, 0, k.length, f, 0, f.length, atMs);
  }

  hashDelete(key: string, field: string): boolean {
    const [k, f] = [fromLatin1(key), fromLatin1(field)];
    return this.keyspace.hashes.delete(k, 0, k.length, f, 0, f.length);
  }

  setAdd(key: string, member: string): boolean {
    const [k, m] = [fromLatin1(key), fromLatin1(member)];
    return this.keyspace.sets.add(k, 0, k.length, m, 0, m.length);
  }

  setRemove(key: string, member: string): boolean {
    const [k, m] = [fromLatin1(key), fromLatin1(member)];
    return this.keyspace.sets.remove(k, 0, k.length, m, 0, m.length);
  }

  sortedSetAdd(key: string, score: number, member: string): string {
    const [k, m] = [fromLatin1(key), fromLatin1(member)];
    return this.keyspace.sortedSets.add(k, 0, k.length, score, m, 0, m.length);
  }

  sortedSetRemove(key: string, member: string): boolean {
    const [k, m] = [fromLatin1(key), fromLatin1(member)];
    return this.keyspace.sortedSets.remove(k, 0, k.length, m, 0, m.length);
  }

  push(key: string, atHead: boolean, element: string): number {
    const [k, e] = [fromLatin1(key), fromLatin1(element)];
    return this.keyspace.lists.push(k, 0, k.length, atHead, e, 0, e.length);
  }

  pop(key: string, atHead: boolean): void {
    this.keyspace.lists.pop(fromLatin1(key), 0, key.length, atHead);
  }

  insert(key: string, index: number, element: string): void {
    const [k, e] = [fromLatin1(key), fromLatin1(element)];
    this.keyspace.lists.insert(k, 0, k.length, index, e, 0, e.length);
  }

  replace(key: string, index: number, element: string): void {
    const [k, e] = [fromLatin1(key), fromLatin1(element)];
    this.keyspace.lists.replace(k, 0, k.length, index, e, 0, e.length);
  }

  removeRange(key: string, from: number, count: number): void {
    this.keyspace.lists.removeRange(fromLatin1(key), 0, key.length, from, count);
  }

  removeEqual(key: string, element: string, maxCount: number, fromTail: boolean): number {
    const [k, e] = [fromLatin1(key), fromLatin1(element)];
    return this.keyspace.lists.removeEqual(k, 0, k.length, e, 0, e.length, maxCount, fromTail);
  }

  delete(key: string): boolean {
    return this.keyspace.delete(fromLatin1(key), 0, key.length);
  }

  setExpiry(key: string, atMs: number): boolean {
    return this.keyspace.setExpiry(fromLatin1(key), 0, key.length, atMs);
  }

  rename(from: string, to: string): void {
    const [f, t] = [fromLatin1(from), fromLatin1(to)];
    this.keyspace.rename(f, 0, f.length, t, 0, t.length);
  }

  copy(from: string, to: string): void {
    const [f, t] = [fromLatin1(from), fromLatin1(to)];
    this.keyspace.copy(f, 0, f.length, t, 0, t.length);
  }

  encodingOf(key: string): string {
    return this.keyspace.peek(fromLatin1(key), 0, key.length) === 'none'
      ? 'none'
      : this.keyspace.encodingName();
  }

  takeEffects(): Uint8Array {
    this.keyspace.tier?.relieve();
    const effects = this.keyspace.effects.copy();
    this.keyspace.effects.clear();
    return effects;
  }

  /** Returns the batch that a reader of `key` waits for. */
  awaitedBatchOf(key: string): number {
    this.keyspace.beginCommand();
    this.find(key);
    return this.keyspace.awaitedBatch;
  }
}

/** Describes a record that a snapshot scan emits, in the format of {@link Driver.describeAll}. */
export function describeRecord(reader: RecordReader): [string, string] {
  const { values } = reader;
  const stream = (visit: (part: ByteRange) => void): void => {
    new StreamPartWriter().emit(values.stream, visit);
  };
  const { hash, list, set, sortedSet } = values;
  const readers = { hash, list, set, sortedSet, stream };
  const isTimed = (reader.encoding & ENCODING_TIMED) !== 0;
  const value = valueOf(TYPE_NAMES[reader.type], reader.value, readers, isTimed);
  return [shown(reader.key), describe({ value, expiresAtMs: reader.expiresAtMs })];
}

interface Readers {
  readonly hash: Pick<Values['hash'], 'first' | 'next' | 'field' | 'value'>;
  readonly list: Pick<Values['list'], 'seek' | 'next' | 'element'>;
  readonly set: Pick<Values['set'], 'first' | 'next' | 'member'>;
  readonly sortedSet: Pick<Values['sortedSet'], 'seek' | 'next' | 'member' | 'score'>;
  /** Visits all parts of the stream. */
  readonly stream: (visit: (part: ByteRange) => void) => void;
}

const NOTHING = (): void => undefined;
const NO_VISITOR: ElementVisitor = {
  addString: NOTHING,
  addSize: NOTHING,
  addField: NOTHING,
  addMember: NOTHING,
  addScored: NOTHING,
  addElement: NOTHING,
  addPart: NOTHING,
};

function valueOf(
  type: TypeName,
  text: ByteRange,
  { hash, list, set, sortedSet, stream }: Readers,
  isTimed: boolean,
): ModelValue {
  switch (type) {
    case 'string':
      return { type, text: shown(text) };
    case 'hash': {
      const fields: [string, string][] = [];
      for (let more = hash.first(); more; more = hash.next()) {
        fields.push([shown(hash.field), shown(hash.value)]);
      }
      return hashOf(fields, isTimed);
    }
    case 'list': {
      const elements: string[] = [];
      for (let more = list.seek(0); more; more = list.next()) elements.push(shown(list.element));
      return { type, elements };
    }
    case 'set': {
      const members = new Set<string>();
      for (let more = set.first(); more; more = set.next()) members.add(shown(set.member));
      return { type, members };
    }
    case 'zset': {
      const scores = new Map<string, number>();
      for (let more = sortedSet.seek(0); more; more = sortedSet.next()) {
        scores.set(shown(sortedSet.member), sortedSet.score);
      }
      return { type, scores };
    }
    case 'stream': {
      const parts: string[] = [];
      stream((part) => parts.push(shown(part)));
      return streamOf(parts);
    }
    default:
      throw new Error(`the model has no type ${type}`);
  }
}

function shown({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}
