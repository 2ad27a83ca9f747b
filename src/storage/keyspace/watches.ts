/**
 * Tracks changes to keys for WATCH, for blocking commands, and for listeners that receive all changes, such as
 * client-side caching. A change may come from a command, an applied effect, expiry, the deletion of a slot, an undo or
 * a rebuild of the keyspace. Most changes to a stream's consumer groups are not reported. For a watched key, this class
 * counts the changes. For the keys on which clients are blocked ("awaited" keys), it records the order in which they
 * changed.
 *
 * A change that nothing listens for is cheap: keys are grouped by hash, and one counter shows that a group has no
 * listeners.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { TABLE_COUNT, tableOf } from './databases.ts';
import type { ValueType } from './record.ts';

/** The state of one key when it was watched. */
export interface WatchToken {
  /** The key, as a Latin-1 string. */
  readonly key: string;
  readonly writes: number;
  readonly removals: number;
  /** True if the key existed and had not expired. */
  readonly wasThere: boolean;
}

/** The state of a key while it is watched or awaited. */
interface WatchedKey {
  readonly key: string;
  readonly hash: number;
  watchers: number;
  waiters: number;
  writes: number;
  removals: number;
  /** True if the key is queued in {@link Watches.#changed}. */
  hasChanged: boolean;
  /** See {@link Watches.deferredAtMs}. */
  deferredAtMs: number;
}

/**
 * Receives every key change, for example to invalidate client-side caches. The methods are called in the middle of a
 * change, so they must not read or change the keyspace.
 */
export interface ChangeListener {
  /** The key was created, changed or removed. Its stored name is given with one character for each byte. */
  changed(key: string): void;
  /** Any key may have changed. `isLogged` is false if the change records no effect, as when slots were exported. */
  allChanged(isLogged: boolean): void;
}

/** Like {@link ChangeListener}, for search indexes. A notification allocates nothing, and imports are reported too. */
export interface KeyObserver {
  /** `key` is the stored name and is valid only during the call. `type` is null if the key is being removed. */
  keyChanged(key: ByteRange, hash: number, type: ValueType | null): void;
  /** The tables from `first` up to but excluding `end` (databases.ts) lose or gain all their keys. */
  tablesChanged(first: number, end: number): void;
}

/** A power of two, large enough that ten thousand keys leave most groups empty. */
const GROUPS = 65_536;

/** The counts at a savepoint, for the keys that have changed since. */
export type WatchMark = Map<WatchedKey, { readonly writes: number; readonly removals: number }>;

export class Watches {
  readonly #watched = new Map<string, WatchedKey>();
  /** Listener counts by key hash. */
  readonly #groups = new Uint32Array(GROUPS);
  /** The total number of listeners. If it is 0, the groups need not be read. */
  #listeners = 0;
  /** A queue of awaited keys in the order in which they changed. Its head is at #firstChanged. */
  #changed: WatchedKey[] = [];
  #firstChanged = 0;
  /** The keys before this position in that queue have been deferred. */
  #deferredTo = 0;
  /** Replaced, never modified, so that a listener may be added or removed during a notification. */
  #changeListeners: readonly ChangeListener[] = [];
  #observer: KeyObserver | null = null;
  /** The marks of the open savepoints, innermost last. */
  readonly #marks: WatchMark[] = [];

  /** Listeners are notified in the order in which they were added. Adding one twice has no effect. */
  addChangeListener(listener: ChangeListener): void {
    if (this.#changeListeners.includes(listener)) return;
    this.#setChangeListeners([...this.#changeListeners, listener]);
  }

  removeChangeListener(listener: ChangeListener): void {
    this.#setChangeListeners(this.#changeListeners.filter((other) => other !== listener));
  }

  get observer(): KeyObserver | null {
    return this.#observer;
  }

  setObserver(observer: KeyObserver | null): void {
    if (observer === this.#observer) return;
    this.#addToAllGroups(Number(observer !== null) - Number(this.#observer !== null));
    this.#observer = observer;
  }

  #setChangeListeners(listeners: readonly ChangeListener[]): void {
    this.#addToAllGroups(listeners.length - this.#changeListeners.length);
    this.#changeListeners = listeners;
  }

  /** Change listeners and the observer count in every group, so {@link mayBeWatched} needs no test for them. */
  #addToAllGroups(added: number): void {
    for (let group = 0; group < GROUPS; group++) this.#groups[group] += added;
    this.#listeners += added;
  }

  /** True if the observer, which must be set, is the only listener for keys with this hash. */
  isOnlyObserved(hash: number): boolean {
    return this.#groups[hash & (GROUPS - 1)] === 1;
  }

  /** True if a key with this hash may have a listener. */
  mayBeWatched(hash: number): boolean {
    return this.#listeners !== 0 && this.#groups[hash & (GROUPS - 1)] !== 0;
  }

  /** True if any key is watched or awaited. */
  get any(): boolean {
    return this.#watched.size > 0;
  }

  /** Returns the watched and awaited keys. */
  keys(): Uint8Array[] {
    return [...this.#watched.keys()].map(fromLatin1);
  }

  /**
   * Starts watching a key.
   * @param hash the key's hash, as the keyspace computes it.
   */
  add(key: string, hash: number, wasThere: boolean): WatchToken {
    const watched = this.#listen(key, hash);
    watched.watchers++;
    const { writes, removals } = watched;
    return { key, writes, removals, wasThere };
  }

  remove(token: WatchToken): void {
    const watched = this.#watched.get(token.key);
    invariant(watched !== undefined && watched.watchers > 0, 'a watch token is released only once');
    watched.watchers--;
    this.#leave(watched);
  }

  /** Makes {@link firstChanged} report changes of the key. */
  await(key: string, hash: number): void {
    this.#listen(key, hash).waiters++;
  }

  stopAwaiting(key: string): void {
    const watched = this.#watched.get(key);
    invariant(
      watched !== undefined && watched.waiters > 0,
      'a key that is no longer awaited had a waiter',
    );
    if (--watched.waiters === 0) watched.deferredAtMs = Infinity;
    this.#leave(watched);
  }

  /** True if an awaited key has a change that is not acknowledged yet. */
  get anyChanged(): boolean {
    return this.#firstChanged < this.#changed.length;
  }

  /** True if this awaited key has a change that is not acknowledged yet. */
  hasChanged(key: string): boolean {
    const watched = this.#watched.get(key);
    return watched !== undefined && watched.hasChanged && watched.waiters > 0;
  }

  /**
   * Returns the awaited key that changed first, if any. It remains first until {@link acknowledgeChanged} is called.
   */
  firstChanged(): string | undefined {
    for (; this.#firstChanged < this.#changed.length; this.#firstChanged++) {
      const watched = this.#changed[this.#firstChanged];
      if (watched.waiters > 0) return watched.key;
      watched.hasChanged = false;
    }
    this.#changed = [];
    this.#firstChanged = 0;
    this.#deferredTo = 0;
    return undefined;
  }

  /** Marks all changes so far to the first changed key as handled. */
  acknowledgeChanged(): void {
    const watched = this.#changed[this.#firstChanged++];
    watched.hasChanged = false;
    watched.deferredAtMs = Infinity;
  }

  /** Records that the changes so far will be acknowledged later. */
  defer(nowMs: number): void {
    const changed = this.#changed;
    for (let at = Math.max(this.#firstChanged, this.#deferredTo); at < changed.length; at++) {
      if (changed[at].waiters > 0) changed[at].deferredAtMs = nowMs;
    }
    this.#deferredTo = changed.length;
  }

  /** Returns the time at which the unacknowledged change of an awaited key was deferred, or Infinity. */
  deferredAtMs({ bytes, start, end }: ByteRange): number {
    return this.#watched.get(latin1(bytes, start, end))?.deferredAtMs ?? Infinity;
  }

  /** Reports that the key bytes[start, end) was created or changed. */
  written(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const watched = this.#watched.get(key);
    if (watched === undefined) return;
    if (this.#marks.length > 0) this.#keep(watched);
    watched.writes++;
    this.#note(watched);
  }

  /** Reports that the key bytes[start, end) was removed. */
  removed(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const watched = this.#watched.get(key);
    if (watched === undefined) return;
    if (this.#marks.length > 0) this.#keep(watched);
    watched.removals++;
    this.#note(watched);
  }

  /**
   * Notifies the change listeners that many keys were dropped or restored. Watched and awaited keys are reported
   * separately.
   */
  manyChanged(isLogged = true): void {
    for (const listener of this.#changeListeners) listener.allChanged(isLogged);
  }

  /** Marks the watched and awaited keys of these tables as changed, after the slots were imported or exported. */
  tablesWritten(first: number, last: number): void {
    this.#observer?.tablesChanged(first, last + 1);
    for (const watched of this.#watched.values()) {
      const key = fromLatin1(watched.key);
      const table = tableOf(key, 0, key.length);
      if (table < first || table > last) continue;
      watched.writes++;
      this.#note(watched);
    }
  }

  /** Reports that any key may have changed. */
  allWritten(): void {
    this.manyChanged();
    this.#observer?.tablesChanged(0, TABLE_COUNT);
    for (const watched of this.#watched.values()) {
      watched.writes++;
      this.#note(watched);
    }
  }

  /** Marks all awaited keys as changed. */
  noteAwaited(): void {
    for (const watched of this.#watched.values()) this.#note(watched);
  }

  /** True if the key has changed since it was watched. Removing a key that had already expired then is not a change. */
  changedSince({ key, writes, removals, wasThere }: WatchToken): boolean {
    const watched = this.#watched.get(key);
    invariant(watched !== undefined, 'a watch token is not used after it was released');
    return watched.writes !== writes || (wasThere && watched.removals !== removals);
  }

  /** Sets a savepoint to which {@link rollBack} can return, until {@link forgetMark} is called. */
  mark(into: WatchMark): void {
    if (into.size > 0) into.clear();
    if (!this.#marks.includes(into)) this.#marks.push(into);
  }

  forgetMark(mark: WatchMark): void {
    if (this.#marks.at(-1) === mark) this.#marks.pop();
    if (mark.size > 0) mark.clear();
  }

  /** Restores the change counts from the mark, so that rolled-back changes do not affect WATCH. */
  rollBack(mark: WatchMark): void {
    for (const [watched, { writes, removals }] of mark) {
      watched.writes = writes;
      watched.removals = removals;
    }
  }

  #notifyChanged(key: string): void {
    const listeners = this.#changeListeners;
    for (let i = 0; i < listeners.length; i++) listeners[i].changed(key);
  }

  #keep(watched: WatchedKey): void {
    const { writes, removals } = watched;
    for (const mark of this.#marks) if (!mark.has(watched)) mark.set(watched, { writes, removals });
  }

  #listen(key: string, hash: number): WatchedKey {
    let watched = this.#watched.get(key);
    if (watched === undefined) {
      watched = {
        key,
        hash,
        watchers: 0,
        waiters: 0,
        writes: 0,
        removals: 0,
        hasChanged: false,
        deferredAtMs: Infinity,
      };
      this.#watched.set(key, watched);
      this.#groups[hash & (GROUPS - 1)]++;
      this.#listeners++;
    }
    return watched;
  }

  #leave({ key, hash, watchers, waiters }: WatchedKey): void {
    if (watchers > 0 || waiters > 0) return;
    this.#watched.delete(key);
    this.#groups[hash & (GROUPS - 1)]--;
    this.#listeners--;
  }

  #note(watched: WatchedKey): void {
    if (watched.waiters === 0 || watched.hasChanged) return;
    watched.hasChanged = true;
    this.#changed.push(watched);
  }
}
