/**
 * Implements RENAME and COPY for values of any type. Renaming a collection moves only its root, regardless of its size.
 */
import { copyBytes } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { EFFECT } from './effects/effects.ts';
import { HEADER_BYTES, KEY_TIME_AT, TYPE_STRING } from './record.ts';
import type { Store } from './store.ts';

type RenamingStore = Pick<
  Store,
  | 'accessTimes'
  | 'admitted'
  | 'arena'
  | 'beforeChange'
  | 'beforeRemoval'
  | 'changedKey'
  | 'lazyFree'
  | 'encoding'
  | 'expiryOf'
  | 'insert'
  | 'keepAbsence'
  | 'keeping'
  | 'locate'
  | 'locateKey'
  | 'makeRecord'
  | 'record'
  | 'recorder'
  | 'records'
  | 'removeLocated'
  | 'setExpiry'
  | 'takeOut'
  | 'undo'
  | 'values'
>;

/** Renames an existing key, keeping its value and expiry. Overwrites the destination. */
export function rename(
  store: RenamingStore,
  from: Uint8Array,
  fromStart: number,
  fromEnd: number,
  to: Uint8Array,
  toStart: number,
  toEnd: number,
): void {
  store.admitted.check(from, fromStart, fromEnd);
  if (store.locateKey(to, toStart, toEnd) !== 0) store.removeLocated();
  const old = store.locate(from, fromStart, fromEnd);
  invariant(old !== 0, 'the key to rename exists');
  store.beforeRemoval('del');
  store.beforeChange();
  const { encoding, keeping } = store;
  const expiresAtMs = store.expiryOf(old);
  store.changedKey();
  store.takeOut();
  store.locateKey(to, toStart, toEnd);
  insertLike(store, old, to, toStart, toEnd);
  store.accessTimes.replacedWhole(old, store.record);
  store.lazyFree.releaseBlock(old);
  store.setExpiry(expiresAtMs);
  if (keeping) {
    store.undo.encoding = encoding;
    store.undo.begin(EFFECT.rename, to, toStart, toEnd);
    store.undo.bytes(from, fromStart, fromEnd);
    store.undo.end();
  }
  if (!store.changedKey()) return;
  store.recorder.begin(EFFECT.rename, from, fromStart, fromEnd);
  store.recorder.bytes(to, toStart, toEnd);
}

/** Copies an existing key with its value and expiry. Overwrites the destination. */
export function copy(
  store: RenamingStore,
  from: Uint8Array,
  fromStart: number,
  fromEnd: number,
  to: Uint8Array,
  toStart: number,
  toEnd: number,
): void {
  store.admitted.check(from, fromStart, fromEnd);
  if (store.locateKey(to, toStart, toEnd) !== 0) store.removeLocated();
  const old = store.locate(from, fromStart, fromEnd);
  invariant(old !== 0, 'the key to copy exists');
  const expiresAtMs = store.expiryOf(old);
  const type = store.records.typeOf(old);
  const root = type === TYPE_STRING ? 0 : store.values.copy(type, store.records.rootOf(old));
  store.locateKey(to, toStart, toEnd);
  insertLike(store, old, to, toStart, toEnd);
  if (root !== 0) store.records.setRootOf(store.record, root);
  store.setExpiry(expiresAtMs);
  store.keepAbsence(to, toStart, toEnd);
  if (!store.changedKey()) return;
  store.recorder.begin(EFFECT.copy, from, fromStart, fromEnd);
  store.recorder.bytes(to, toStart, toEnd);
}

/** Inserts a record with the type, encoding and value bytes of `old` under the absent key located last. */
function insertLike(
  store: RenamingStore,
  old: number,
  key: Uint8Array,
  start: number,
  end: number,
): void {
  const { arena } = store;
  const words = arena.words[old >>> CHUNK_SHIFT];
  const at = (old & UNIT_MASK) << WORD_SHIFT;
  const length = words[at + 3];
  const type = store.records.typeOf(old);
  const encoding = store.records.encodingOf(old);
  const record = store.makeRecord(key, start, end, type, encoding, length, 0);
  copyBytes(
    arena.views[record >>> CHUNK_SHIFT],
    ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + end - start,
    arena.views[old >>> CHUNK_SHIFT],
    (at << 2) + HEADER_BYTES + words[at + 2],
    length,
  );
  // The caller sets the expiry again.
  if (store.records.isTimed(record)) store.records.setTimeOf(record, KEY_TIME_AT, 0);
  store.insert(record);
}
