/**
 * Receives every key change, whether from a command, an applied effect, expiry, a dropped slot, an undo or a rebuild.
 * It tracks watched keys (WATCH) with their change counts, and awaited keys (blocking commands) with the order in which
 * they changed.
 *
 * A change to a key without listeners costs one comparison: keys are grouped by hash, and each group has a listener
 * count.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { tableOf } from './databases.ts';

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
interface Heard {
  readonly key: string;
  readonly hash: number;
  watchers: number;
  waiters: number;
  writes: number;
  removals: number;
  /** True if the key is queued in {@link Watches.#changed}. */
  hasChanged: boolean;
}

/**
 * Receives every key change, for example to invalidate client-side caches. The methods are called in the middle of a
 * change, so they must not read or change the keyspace.
 */
export interface ChangeListener {
  /** The key was created, changed or removed. Its stored name is given with one character for each byte. */
  changed(key: string): void;
  /** Any key may have changed. */
  allChanged(): void;
}

/** A power of two, large enough that ten thousand keys leave most groups empty. */
const GROUPS = 65_536;

export class Watches {
  readonly #heard = new Map<string, Heard>();
  /** Listener counts by key hash. */
  readonly #groups = new Uint32Array(GROUPS);
  /** The total number of listeners. If it is 0, the groups need not be read. */
  #listeners = 0;
  /** A queue of awaited keys in the order in which they changed. Its head is at #firstChanged. */
  #changed: Heard[] = [];
  #firstChanged = 0;
  /** Replaced, never modified, so that a listener may be added or removed during a notification. */
  #changeListeners: readonly ChangeListener[] = [];
  #isMarked = false;
  /** The counts at the mark, for the keys that have changed since. */
  readonly #before = new Map<Heard, { readonly writes: number; readonly removals: number }>();

  /** Listeners are notified in the order in which they were added. Adding one twice has no effect. */
  addChangeListener(listener: ChangeListener): void {
    if (this.#changeListeners.includes(listener)) return;
    this.#setChangeListeners([...this.#changeListeners, listener]);
  }

  removeChangeListener(listener: ChangeListener): void {
    this.#setChangeListeners(this.#changeListeners.filter((other) => other !== listener));
  }

  /** A change listener counts in every group, so {@link hears} needs no separate test for it. */
  #setChangeListeners(listeners: readonly ChangeListener[]): void {
    const added = listeners.length - this.#changeListeners.length;
    for (let group = 0; group < GROUPS; group++) this.#groups[group] += added;
    this.#listeners += added;
    this.#changeListeners = listeners;
  }

  /** True if a key with this hash may have a listener. */
  hears(hash: number): boolean {
    return this.#listeners !== 0 && this.#groups[hash & (GROUPS - 1)] !== 0;
  }

  /** True if any key is watched or awaited. */
  get any(): boolean {
    return this.#heard.size > 0;
  }

  /** Returns the watched and awaited keys. */
  keys(): Uint8Array[] {
    return [...this.#heard.keys()].map(fromLatin1);
  }

  /**
   * Starts watching a key.
   * @param hash the key's hash, as the keyspace computes it.
   */
  add(key: string, hash: number, wasThere: boolean): WatchToken {
    const heard = this.#listen(key, hash);
    heard.watchers++;
    const { writes, removals } = heard;
    return { key, writes, removals, wasThere };
  }

  remove(token: WatchToken): void {
    const heard = this.#heard.get(token.key);
    invariant(heard !== undefined && heard.watchers > 0, 'a watch token is released only once');
    heard.watchers--;
    this.#leave(heard);
  }

  /** Makes {@link firstChanged} report changes of the key. */
  await(key: string, hash: number): void {
    this.#listen(key, hash).waiters++;
  }

  awaitNoMore(key: string): void {
    const heard = this.#heard.get(key);
    invariant(
      heard !== undefined && heard.waiters > 0,
      'a key that is no longer awaited had a waiter',
    );
    heard.waiters--;
    this.#leave(heard);
  }

  /** True if an awaited key has a change that is not acknowledged yet. */
  get anyChanged(): boolean {
    return this.#firstChanged < this.#changed.length;
  }

  /** Returns the awaited key that changed first, if any. It remains first until {@link passChanged} is called. */
  firstChanged(): string | undefined {
    for (; this.#firstChanged < this.#changed.length; this.#firstChanged++) {
      const heard = this.#changed[this.#firstChanged];
      if (heard.waiters > 0) return heard.key;
      heard.hasChanged = false;
    }
    this.#changed = [];
    this.#firstChanged = 0;
    return undefined;
  }

  /** Marks all changes so far to the first changed key as handled. */
  passChanged(): void {
    this.#changed[this.#firstChanged++].hasChanged = false;
  }

  /** Reports that the key bytes[start, end) was created or changed. */
  written(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const heard = this.#heard.get(key);
    if (heard === undefined) return;
    if (this.#isMarked) this.#keep(heard);
    heard.writes++;
    this.#note(heard);
  }

  /** Reports that the key bytes[start, end) was removed. */
  removed(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const heard = this.#heard.get(key);
    if (heard === undefined) return;
    if (this.#isMarked) this.#keep(heard);
    heard.removals++;
    this.#note(heard);
  }

  /**
   * Notifies the change listeners that many keys were dropped or restored. Watched and awaited keys are reported
   * separately.
   */
  manyChanged(): void {
    for (const listener of this.#changeListeners) listener.allChanged();
  }

  /** Marks the watched and awaited keys of these tables as changed, after the slots were imported or exported. */
  tablesWritten(first: number, last: number): void {
    for (const heard of this.#heard.values()) {
      const key = fromLatin1(heard.key);
      const table = tableOf(key, 0, key.length);
      if (table < first || table > last) continue;
      heard.writes++;
      this.#note(heard);
    }
  }

  /** Reports that any key may have changed. */
  allWritten(): void {
    this.manyChanged();
    for (const heard of this.#heard.values()) {
      heard.writes++;
      this.#note(heard);
    }
  }

  /** Marks all awaited keys as changed. */
  noteAwaited(): void {
    for (const heard of this.#heard.values()) this.#note(heard);
  }

  /** True if the key has changed since it was watched. Removing a key that had already expired then is not a change. */
  changedSince({ key, writes, removals, wasThere }: WatchToken): boolean {
    const heard = this.#heard.get(key);
    invariant(heard !== undefined, 'a watch token is not used after it was released');
    return heard.writes !== writes || (wasThere && heard.removals !== removals);
  }

  /** Sets a savepoint to which {@link goBack} can return, until {@link forgetMark} is called. */
  mark(): void {
    this.#isMarked = true;
  }

  forgetMark(): void {
    this.#isMarked = false;
    if (this.#before.size > 0) this.#before.clear();
  }

  /** Restores the change counts from the mark, so that rolled-back changes do not affect WATCH. */
  goBack(): void {
    for (const [heard, { writes, removals }] of this.#before) {
      heard.writes = writes;
      heard.removals = removals;
    }
  }

  #notifyChanged(key: string): void {
    const listeners = this.#changeListeners;
    for (let i = 0; i < listeners.length; i++) listeners[i].changed(key);
  }

  #keep(heard: Heard): void {
    const { writes, removals } = heard;
    if (!this.#before.has(heard)) this.#before.set(heard, { writes, removals });
  }

  #listen(key: string, hash: number): Heard {
    let heard = this.#heard.get(key);
    if (heard === undefined) {
      heard = { key, hash, watchers: 0, waiters: 0, writes: 0, removals: 0, hasChanged: false };
      this.#heard.set(key, heard);
      this.#groups[hash & (GROUPS - 1)]++;
      this.#listeners++;
    }
    return heard;
  }

  #leave({ key, hash, watchers, waiters }: Heard): void {
    if (watchers > 0 || waiters > 0) return;
    this.#heard.delete(key);
    this.#groups[hash & (GROUPS - 1)]--;
    this.#listeners--;
  }

  #note(heard: Heard): void {
    if (heard.waiters === 0 || heard.hasChanged) return;
    heard.hasChanged = true;
    this.#changed.push(heard);
  }
}
