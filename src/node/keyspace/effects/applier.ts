/**
 * Applies encoded changes: effects as another member (or an earlier life) recorded them, and rows of the undo log.
 * One is kept, so that applying makes no object per effect.
 *
 * Invariant: applying effects never throws for their content. One that does not fit is a conflict (conflicts.ts).
 */
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { TABLE_COUNT } from '#node/keyspace/databases.ts';
import { applyDrop, flushAll, undrop, unflush } from '#node/keyspace/memory/flush.ts';
import { EffectCheck } from './check.ts';
import { EFFECT, type EffectOp, skipOperands } from './effects.ts';
import { EffectsAhead } from './prefetch.ts';
import type { Hashes } from '#node/keyspace/types/hash/api.ts';
import { isLibraryOp } from '#node/keyspace/libraries.ts';
import type { Lists } from '#node/keyspace/types/list/api.ts';
import type { TypeName } from '#node/keyspace/record.ts';
import { copy, rename } from '#node/keyspace/renaming.ts';
import type { Sets } from '#node/keyspace/types/set/api.ts';
import type { SortedSets } from '#node/keyspace/types/sorted-set/api.ts';
import type { Store } from '#node/keyspace/store.ts';
import type { Strings } from '#node/keyspace/types/string/api.ts';
import {
  isStreamOp,
  StreamApplier,
  type StreamChangers,
} from '#node/keyspace/types/stream/applier.ts';
import { UNDO } from './undo-log.ts';

/** What changes the values of a store, by type. */
export interface Changers extends Readonly<Record<TypeName, object>> {
  readonly string: Strings;
  readonly hash: Hashes;
  readonly list: Lists;
  readonly set: Sets;
  readonly zset: SortedSets;
  readonly stream: StreamChangers;
}

type KeyEffect = Exclude<EffectOp, typeof EFFECT.flushAll | typeof EFFECT.dropSlot>;
type ListEffect = (typeof EFFECT)[Extract<keyof typeof EFFECT, `list${string}`>];

const NOTHING = new Uint8Array(0);
const EFFECT_NAMES = new Map<number, string>(
  Object.entries(EFFECT).map(([name, op]) => [op, name]),
);
const UNDO_FITS = 'a row of the undo log fits its key';
const MALFORMED = 'an effect is malformed; it and the rest of its entry are skipped';

export class EffectApplier {
  readonly #store: Store;
  readonly #changers: Changers;
  readonly #streams: StreamApplier;
  readonly #ahead: EffectsAhead;
  readonly #check: EffectCheck;
  #reader = new ByteReader(NOTHING);
  #bytes: Uint8Array = NOTHING;
  #keyStart = 0;
  #keyEnd = 0;
  /** The byte string read last. */
  #start = 0;
  #end = 0;

  constructor(store: Store, changers: Changers) {
    this.#store = store;
    this.#changers = changers;
    this.#streams = new StreamApplier(store, changers.stream);
    this.#ahead = new EffectsAhead(store);
    this.#check = new EffectCheck(store);
  }

  /** Applies every effect in bytes[start, end). */
  apply(bytes: Uint8Array, start: number, end: number): void {
    this.#open(bytes, start, end);
    const reader = this.#reader;
    let completeTo = start;
    try {
      while (reader.left > 0) {
        if (reader.at >= completeTo) completeTo = this.#ahead.read(bytes, reader.at, end);
        if (reader.at >= completeTo) throw new TruncatedError(MALFORMED);
        this.#applyChecked(reader.uint8() as EffectOp);
      }
    } catch (error) {
      // operands are read before the key changes
      if (!(error instanceof TruncatedError)) throw error;
      this.#store.conflicts.report(null, MALFORMED);
    } finally {
      this.#store.ahead.forget();
    }
  }

  #applyChecked(op: EffectOp): void {
    const store = this.#store;
    if (op === EFFECT.flushAll) {
      flushAll(store);
      return;
    }
    if (op === EFFECT.dropSlot) {
      const table = this.#reader.leb128();
      if (table < TABLE_COUNT) applyDrop(store, table);
      else store.conflicts.report(null, `dropSlot is skipped: there is no slot ${table}`);
      return;
    }
    this.#readKey();
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    const conflict = this.#check.conflictOf(op, this.#reader, keyStart, keyEnd);
    if (conflict === null && this.#applyToKey(op)) return;
    const operands = new LebReader();
    operands.bytes = this.#bytes;
    operands.at = keyEnd;
    skipOperands(operands, op);
    this.#reader.at = operands.at;
    const reason = conflict ?? 'the value does not have the expected elements';
    const key = this.#bytes.subarray(keyStart, keyEnd);
    store.conflicts.report(key, `${EFFECT_NAMES.get(op)} does not fit: ${reason}`);
  }

  /** Applies a row of the undo log. */
  undoRow(bytes: Uint8Array, start: number, end: number): void {
    this.#open(bytes, start, end);
    const store = this.#store;
    const encoding = this.#reader.uint8();
    const op = this.#reader.uint8();
    switch (op) {
      case UNDO.restore:
        this.#restore();
        return;
      case UNDO.flushAll:
        unflush(store);
        return;
      case UNDO.drop:
        undrop(store);
        return;
      case UNDO.unwrite:
        this.#readKey();
        this.#unwrite();
        break;
      case UNDO.streamUnadd:
      case UNDO.streamPut:
      case UNDO.streamUndeliver:
        this.#readKey();
        invariant(this.#streams.apply(op, this.#reader, this.#keyStart, this.#keyEnd), UNDO_FITS);
        break;
      default:
        this.#readKey();
        invariant(this.#applyToKey(op as KeyEffect), UNDO_FITS);
    }
    if (store.record === 0) return;
    store.beforeChange();
    store.setEncoding(encoding);
  }

  #open(bytes: Uint8Array, start: number, end: number): void {
    this.#store.forget();
    this.#reader = new ByteReader(bytes, start, end);
    this.#bytes = bytes;
  }

  /** Applies an effect to the key that was read. Returns false if the value lacks what the effect expects. */
  #applyToKey(op: KeyEffect): boolean {
    const store = this.#store;
    if (isStreamOp(op)) return this.#streams.apply(op, this.#reader, this.#keyStart, this.#keyEnd);
    if (isLibraryOp(op)) {
      return store.libraries.apply(op, this.#reader, this.#bytes, this.#keyStart, this.#keyEnd);
    }
    switch (op) {
      case EFFECT.set:
        this.#set();
        return true;
      case EFFECT.delete:
      case EFFECT.expired:
        this.#locate();
        store.removeLocated();
        return true;
      case EFFECT.setExpiry:
        this.#locate();
        store.beforeChange();
        store.setExpiry(this.#reader.float64());
        store.changedKey();
        return true;
      case EFFECT.overwrite:
        this.#overwrite();
        return true;
      case EFFECT.rename:
      case EFFECT.copy:
        this.#toNewKey(op);
        return true;
      case EFFECT.hashSet:
      case EFFECT.hashDelete:
        return this.#changeHash(op);
      case EFFECT.hashSetUntil:
      case EFFECT.hashExpire:
        this.#changeFieldTime(op);
        return true;
      case EFFECT.setAdd:
      case EFFECT.setRemove:
        return this.#changeSet(op);
      case EFFECT.sortedSetAdd:
      case EFFECT.sortedSetRemove:
        return this.#changeSortedSet(op);
      case EFFECT.listPush:
      case EFFECT.listPop:
      case EFFECT.listInsert:
      case EFFECT.listReplace:
      case EFFECT.listRemoveRange:
      case EFFECT.listRemoveEqual:
        return this.#changeList(op);
      default:
        return unreachable(op);
    }
  }

  #set(): void {
    const flags = this.#reader.uint8();
    const expiresAtMs = (flags & 1) === 1 ? this.#reader.float64() : 0;
    this.#readBytes();
    this.#changers.string.set(
      this.#bytes,
      this.#keyStart,
      this.#keyEnd,
      this.#bytes,
      this.#start,
      this.#end,
      flags >> 1,
      expiresAtMs,
    );
  }

  #overwrite(): void {
    const offset = this.#reader.leb128();
    this.#readBytes();
    const bytes = this.#bytes;
    this.#changers.string.overwrite(
      bytes,
      this.#keyStart,
      this.#keyEnd,
      offset,
      bytes,
      this.#start,
      this.#end,
    );
  }

  #unwrite(): void {
    const offset = this.#reader.leb128();
    const oldLength = this.#reader.leb128();
    this.#readBytes();
    const bytes = this.#bytes;
    this.#changers.string.unwrite(
      bytes,
      this.#keyStart,
      this.#keyEnd,
      offset,
      oldLength,
      bytes,
      this.#start,
      this.#end,
    );
  }

  #toNewKey(op: typeof EFFECT.rename | typeof EFFECT.copy): void {
    this.#locate();
    const fromStart = this.#keyStart;
    const fromEnd = this.#keyEnd;
    this.#readKey();
    const bytes = this.#bytes;
    const change = op === EFFECT.rename ? rename : copy;
    change(this.#store, bytes, fromStart, fromEnd, bytes, this.#keyStart, this.#keyEnd);
  }

  #changeFieldTime(op: typeof EFFECT.hashSetUntil | typeof EFFECT.hashExpire): void {
    const { hash: hashes } = this.#changers;
    this.#readBytes();
    const bytes = this.#bytes;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    const start = this.#start;
    const end = this.#end;
    const time = this.#reader.float64();
    if (op === EFFECT.hashExpire) {
      hashes.expire(bytes, keyStart, keyEnd, bytes, start, end, time);
      return;
    }
    this.#readBytes();
    hashes.setUntil(
      bytes,
      keyStart,
      keyEnd,
      bytes,
      start,
      end,
      time,
      bytes,
      this.#start,
      this.#end,
    );
  }

  #changeHash(op: typeof EFFECT.hashSet | typeof EFFECT.hashDelete): boolean {
    this.#readBytes();
    const bytes = this.#bytes;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    const start = this.#start;
    const end = this.#end;
    const { hash: hashes } = this.#changers;
    if (op === EFFECT.hashDelete) return hashes.delete(bytes, keyStart, keyEnd, bytes, start, end);
    this.#readBytes();
    hashes.set(bytes, keyStart, keyEnd, bytes, start, end, bytes, this.#start, this.#end);
    return true;
  }

  #changeSet(op: typeof EFFECT.setAdd | typeof EFFECT.setRemove): boolean {
    this.#readBytes();
    const bytes = this.#bytes;
    const { set: sets } = this.#changers;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    return op === EFFECT.setAdd
      ? sets.add(bytes, keyStart, keyEnd, bytes, this.#start, this.#end)
      : sets.remove(bytes, keyStart, keyEnd, bytes, this.#start, this.#end);
  }

  #changeSortedSet(op: typeof EFFECT.sortedSetAdd | typeof EFFECT.sortedSetRemove): boolean {
    const bytes = this.#bytes;
    const { zset: sortedSets } = this.#changers;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    if (op === EFFECT.sortedSetAdd) {
      const score = this.#reader.float64();
      this.#readBytes();
      sortedSets.add(bytes, keyStart, keyEnd, score, bytes, this.#start, this.#end);
      return true;
    }
    this.#readBytes();
    return sortedSets.remove(bytes, keyStart, keyEnd, bytes, this.#start, this.#end);
  }

  #changeList(op: ListEffect): boolean {
    const { list: lists } = this.#changers;
    const bytes = this.#bytes;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    switch (op) {
      case EFFECT.listPush: {
        const atHead = this.#reader.uint8() === 1;
        this.#readBytes();
        lists.push(bytes, keyStart, keyEnd, atHead, bytes, this.#start, this.#end);
        return true;
      }
      case EFFECT.listPop:
        this.#locate();
        lists.pop(bytes, keyStart, keyEnd, this.#reader.uint8() === 1);
        return true;
      case EFFECT.listInsert: {
        const index = this.#reader.leb128();
        this.#readBytes();
        lists.insert(bytes, keyStart, keyEnd, index, bytes, this.#start, this.#end);
        return true;
      }
      case EFFECT.listReplace: {
        this.#locate();
        const index = this.#reader.leb128();
        this.#readBytes();
        lists.replace(bytes, keyStart, keyEnd, index, bytes, this.#start, this.#end);
        return true;
      }
      case EFFECT.listRemoveRange: {
        this.#locate();
        const from = this.#reader.leb128();
        lists.removeRange(bytes, keyStart, keyEnd, from, this.#reader.leb128());
        return true;
      }
      case EFFECT.listRemoveEqual:
        return this.#removeEqual();
      default:
        return unreachable(op);
    }
  }

  #removeEqual(): boolean {
    this.#locate();
    const count = this.#reader.leb128();
    const fromTail = this.#reader.uint8() === 1;
    this.#readBytes();
    const bytes = this.#bytes;
    const removed = this.#changers.list.removeEqual(
      bytes,
      this.#keyStart,
      this.#keyEnd,
      bytes,
      this.#start,
      this.#end,
      count,
      fromTail,
    );
    return removed === count;
  }

  /** A deleted key is there again, in the place of what has its name now. */
  #restore(): void {
    const store = this.#store;
    const record = this.#reader.uint32() | 0;
    const expiresAtMs = this.#reader.float64();
    store.restore(record, expiresAtMs);
  }

  #readKey(): void {
    this.#keyStart = this.#reader.skipShortBlock();
    this.#keyEnd = this.#reader.at;
  }

  #readBytes(): void {
    this.#start = this.#reader.skipShortBlock();
    this.#end = this.#reader.at;
  }

  /** Goes to the key that was read, which exists: effects are checked first, and undo rows are this member's own. */
  #locate(): void {
    const record = this.#store.locate(this.#bytes, this.#keyStart, this.#keyEnd);
    invariant(record !== 0, 'the key of an effect is there');
  }
}
