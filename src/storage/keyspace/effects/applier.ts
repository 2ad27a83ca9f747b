/**
 * Applies encoded changes to the keyspace: effects from the transaction log, and the inverse changes ("rows") of the
 * undo log (undo-log.ts). A single instance is reused, so applying allocates no object per effect.
 *
 * Invariant: the content of an effect never causes an exception in a member. An effect that does not fit its key is
 * skipped and reported as a conflict (conflicts.ts). An effect that cannot be parsed is reported in the same way, and
 * the rest of its log entry is skipped with it.
 */
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { isLibraryOp } from '#storage/keyspace/libraries.ts';
import { applyDrop, flushAll, undrop, unflush } from '#storage/keyspace/memory/flush.ts';
import { copy, rename } from '#storage/keyspace/renaming.ts';
import type { Store } from '#storage/keyspace/store.ts';
import type { EffectOwner, TypeInstances } from '#storage/keyspace/types/instances.ts';
import type { Strings } from '#storage/keyspace/types/string/api.ts';
import { stringType } from '#storage/keyspace/types/string/declaration.ts';
import { applySet } from '#storage/keyspace/types/string/effects.ts';
import { EffectCheck } from './check.ts';
import { EFFECT, type EffectOp, skipOperands, UNDO } from './effects.ts';
import { EffectPrefetcher } from './prefetch.ts';

const NOTHING = new Uint8Array(0);
const EFFECT_NAMES = new Map<number, string>(
  Object.entries(EFFECT).map(([name, op]) => [op, name]),
);
const UNDO_FITS = 'a row of the undo log fits its key';
const MALFORMED = 'an effect is malformed; it and the rest of its entry are skipped';

export class EffectApplier {
  readonly #store: Store;
  readonly #owners: readonly (EffectOwner | null)[];
  readonly #strings: Strings;
  readonly #prefetcher: EffectPrefetcher;
  readonly #check: EffectCheck;
  #reader = new ByteReader(NOTHING);
  #bytes: Uint8Array = NOTHING;
  #keyStart = 0;
  #keyEnd = 0;

  constructor(store: Store, types: TypeInstances) {
    this.#store = store;
    this.#owners = types.owners;
    this.#strings = types.apiOf(stringType);
    this.#prefetcher = new EffectPrefetcher(store);
    this.#check = new EffectCheck(store);
  }

  /** Applies the effects in bytes[start, end) and returns where it stopped. `mayPause` allows one slice of loads. */
  apply(bytes: Uint8Array, start: number, end: number, mayPause = false): number {
    this.#open(bytes, start, end);
    const reader = this.#reader;
    const { tier } = this.#store;
    const sliceEndBytes = tier === null ? 0 : tier.sliceEndBytes;
    let completeTo = start;
    try {
      while (reader.left > 0) {
        if (reader.at >= completeTo) completeTo = this.#prefetcher.read(bytes, reader.at, end);
        if (reader.at >= completeTo) throw new TruncatedError(MALFORMED);
        this.#applyChecked(reader.uint8() as EffectOp);
        if (tier === null) continue;
        tier.relieve();
        if (mayPause && tier.costs.totalBytes >= sliceEndBytes) return reader.at;
      }
    } catch (error) {
      // Operands are read before the key changes, so a truncated effect has changed nothing.
      if (!(error instanceof TruncatedError)) throw error;
      this.#store.conflicts.report(null, MALFORMED);
    } finally {
      this.#store.prefetcher.forget();
    }
    return end;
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
    if (op !== EFFECT.series) {
      this.#applyToKey(op);
      return;
    }
    for (let left = this.#reader.uint16(); left > 0; left--) this.#applyToKey(this.#reader.uint8());
  }

  /** Checks and applies the operands that follow to the key that was read. */
  #applyToKey(op: number): void {
    const store = this.#store;
    const keyStart = this.#keyStart;
    const keyEnd = this.#keyEnd;
    const reader = this.#reader;
    const operandsAt = reader.at;
    const owner = this.#owners[op];
    let conflict: string | null = null;
    if (op === EFFECT.set) {
      // The most frequent effect uses direct calls, which V8 can inline.
      conflict = this.#check.ofSet(reader, keyStart, keyEnd);
      if (conflict === null) {
        applySet(this.#strings, reader, keyStart, keyEnd);
        return;
      }
    } else if (owner !== null) {
      conflict = this.#check.ofTypeEffect(owner, op, reader, keyStart, keyEnd);
      if (conflict === null && owner.handler.apply(op, reader, keyStart, keyEnd)) return;
    } else if (isLibraryOp(op)) {
      for (const content of store.slotless) {
        if (content.owns(op) && content.apply(op, reader, this.#bytes, keyStart, keyEnd)) return;
      }
    } else {
      conflict = this.#check.ofKeyEffect(op, reader, keyStart, keyEnd);
      if (conflict === null) {
        this.#applyToAnyType(op);
        return;
      }
    }
    const operands = new LebReader();
    operands.bytes = this.#bytes;
    operands.at = operandsAt;
    skipOperands(operands, op);
    reader.at = operands.at;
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
      default:
        this.#undoChange(op);
    }
    if (store.loadLocated() === 0) return;
    store.beforeChange();
    store.setEncoding(encoding);
  }

  #open(bytes: Uint8Array, start: number, end: number): void {
    this.#store.forget();
    this.#reader = new ByteReader(bytes, start, end);
    this.#bytes = bytes;
  }

  #undoChange(op: number): void {
    this.#readKey();
    const owner = this.#owners[op];
    if (owner === null) this.#applyToAnyType(op);
    else invariant(owner.handler.apply(op, this.#reader, this.#keyStart, this.#keyEnd), UNDO_FITS);
  }

  /** Applies an effect that belongs to no type to the key that was read. */
  #applyToAnyType(op: number): void {
    const store = this.#store;
    switch (op) {
      case EFFECT.set:
        applySet(this.#strings, this.#reader, this.#keyStart, this.#keyEnd);
        return;
      case EFFECT.delete:
      case EFFECT.expired:
        this.#locate();
        if (store.removeLocated())
          store.recorder.begin(op, this.#bytes, this.#keyStart, this.#keyEnd);
        return;
      case EFFECT.setExpiry:
        this.#locate();
        store.loadLocated();
        store.changeExpiry(this.#bytes, this.#keyStart, this.#keyEnd, this.#reader.float64());
        return;
      case EFFECT.rename:
      case EFFECT.copy:
        this.#toNewKey(op);
        return;
      default:
        invariant(false, `a type declares operation ${op}`);
    }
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

  /** Restores a deleted key, replacing any key that has its name now. */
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

  /**
   * Locates the key that was read. It exists: effects are checked first, and this member wrote the undo rows itself.
   */
  #locate(): void {
    const record = this.#store.locateKey(this.#bytes, this.#keyStart, this.#keyEnd);
    invariant(record !== 0, 'the key of an effect exists');
  }
}
