/**
 * The one place that hears of every change of a key, whoever makes it: a command, an effect that a replica applies,
 * expiry, a dropped slot, an undo, a rebuild. It keeps which keys are watched (WATCH), and how often each has changed
 * since; and which are awaited (commands that block), and the order in which those have changed.
 *
 * A change of a key that nobody listens to costs one comparison: keys are sorted by their hashes into groups, and the
 * listeners of each are counted.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { tableOf } from './databases.ts';

/** The state of one key when it was watched. */
export interface WatchToken {
  /** The key, one character a byte. */
  readonly key: string;
  readonly writes: number;
  readonly removals: number;
  /** The key was there, and not past its time. */
  readonly wasThere: boolean;
}

/** What is known of a key while somebody listens to it. */
interface Heard {
  readonly key: string;
  readonly hash: number;
  watchers: number;
  waiters: number;
  writes: number;
  removals: number;
  /** It is awaited, and among {@link Watches.#changed}. */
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

/** So many that ten thousand keys leave most groups empty; a power of two. */
const GROUPS = 65_536;

export class Watches {
  readonly #heard = new Map<string, Heard>();
  /** Listeners by the hash of their key. */
  readonly #groups = new Uint32Array(GROUPS);
  /** How many there are in all groups, so that nobody looks there for nothing. */
  #listeners = 0;
  /** Awaited keys that have changed, in that order; from #firstChanged on. */
  #changed: Heard[] = [];
  #firstChanged = 0;
  /** Replaced, never modified, so that a listener may be added or removed during a notification. */
  #changeListeners: readonly ChangeListener[] = [];
  #isMarked = false;
  /** Of keys that have changed since the mark: how often they had before. */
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

  /** Somebody may listen to a key with this hash. */
  hears(hash: number): boolean {
    return this.#listeners !== 0 && this.#groups[hash & (GROUPS - 1)] !== 0;
  }

  /** Somebody listens to some key. */
  get any(): boolean {
    return this.#heard.size > 0;
  }

  /** The keys that somebody listens to. */
  keys(): Uint8Array[] {
    return [...this.#heard.keys()].map(fromLatin1);
  }

  /** @param hash of the key, as the keyspace computes it */
  add(key: string, hash: number, wasThere: boolean): WatchToken {
    const heard = this.#listen(key, hash);
    heard.watchers++;
    const { writes, removals } = heard;
    return { key, writes, removals, wasThere };
  }

  remove(token: WatchToken): void {
    const heard = this.#heard.get(token.key);
    invariant(heard !== undefined && heard.watchers > 0, 'a token is given back once');
    heard.watchers--;
    this.#leave(heard);
  }

  /** Changes of the key are to be told by {@link firstChanged}. */
  await(key: string, hash: number): void {
    this.#listen(key, hash).waiters++;
  }

  awaitNoMore(key: string): void {
    const heard = this.#heard.get(key);
    invariant(heard !== undefined && heard.waiters > 0, 'who waits no more has waited');
    heard.waiters--;
    this.#leave(heard);
  }

  /** An awaited key has changed, and was not passed since. */
  get anyChanged(): boolean {
    return this.#firstChanged < this.#changed.length;
  }

  /** The awaited key that changed first; undefined when there is none. It stays until {@link passChanged}. */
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

  /** What the key that changed first has gone through up to now is dealt with. */
  passChanged(): void {
    this.#changed[this.#firstChanged++].hasChanged = false;
  }

  /** The key bytes[start, end) has been made or changed. */
  written(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const heard = this.#heard.get(key);
    if (heard === undefined) return;
    if (this.#isMarked) this.#keep(heard);
    heard.writes++;
    this.#note(heard);
  }

  /** The key bytes[start, end) is there no more. */
  removed(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const key = latin1(bytes, start, end);
    this.#notifyChanged(key);
    const heard = this.#heard.get(key);
    if (heard === undefined) return;
    if (this.#isMarked) this.#keep(heard);
    heard.removals++;
    this.#note(heard);
  }

  /** Many keys have gone or come back; those that somebody listens to are told of one by one. */
  manyChanged(): void {
    for (const listener of this.#changeListeners) listener.allChanged();
  }

  /** The keys in these tables are others than they were, or somebody else's. */
  tablesWritten(first: number, last: number): void {
    for (const heard of this.#heard.values()) {
      const key = fromLatin1(heard.key);
      const table = tableOf(key, 0, key.length);
      if (table < first || table > last) continue;
      heard.writes++;
      this.#note(heard);
    }
  }

  /** Any key may be another than it was. */
  allWritten(): void {
    this.manyChanged();
    for (const heard of this.#heard.values()) {
      heard.writes++;
      this.#note(heard);
    }
  }

  /** Awaited keys may have changed. */
  noteAwaited(): void {
    for (const heard of this.#heard.values()) this.#note(heard);
  }

  /** A key that was past its time already when it was watched is not changed by being removed for that. */
  changedSince({ key, writes, removals, wasThere }: WatchToken): boolean {
    const heard = this.#heard.get(key);
    invariant(heard !== undefined, 'a token is not used after it was given back');
    return heard.writes !== writes || (wasThere && heard.removals !== removals);
  }

  /** What changes from now on may be taken back by {@link goBack}, until {@link forgetMark}. */
  mark(): void {
    this.#isMarked = true;
  }

  forgetMark(): void {
    this.#isMarked = false;
    if (this.#before.size > 0) this.#before.clear();
  }

  /** The keys are what they were at the mark: nobody's watched key has changed since. */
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
