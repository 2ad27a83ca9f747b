/**
 * The Raft core's in-memory view of the log: the terms of all entries, a cache of the newest entries, the commit index,
 * and the last index delivered to the state machine (`handedOut`). durability.ts tracks which entries are on disk.
 *
 * The log may overlap the newest snapshot, but there is never a gap between them. For the compacted part, only the last
 * term is known.
 *
 * Invariants: firstIndex - 1 <= handedOut <= commitIndex <= lastIndex; an index at or below commitIndex is never
 * truncated; the cache holds the entries [cacheFrom, lastIndex]; entries before the cache are durable on disk. Cached
 * payloads are the log's own copies and their memory is reused, so a payload must not be accessed after its entry
 * leaves the cache.
 */
import { invariant } from '#base/invariant.ts';
import { type Entry, entryBytes } from '#protocol/log/entry.ts';
import type { LogReader, Recovered } from './options.ts';
import { PayloadPool } from './payload-pool.ts';

/** The fraction of the cache limit that may hold entries needed only by a lagging follower. */
const KEPT_PART = 0.75;
/** The fraction for entries that no follower is known to lack. After an election a follower may be slightly behind. */
const SPARE_PART = 1 / 64;

/** A placeholder for trimmed entries until the array is spliced, so that they can be garbage collected. */
const EVICTED: Entry = { index: 0, term: 0, kind: 0, payload: new Uint8Array(0) };

export class RaftLog {
  readonly #reader: LogReader;
  readonly #maxCachedBytes: number;
  #firstIndex: number;
  /** The term of entry firstIndex - 1 and of what follows it up to the first run. */
  #termBefore: number;
  /** Runs of equal terms, ascending; a run ends where the next begins. */
  readonly #runs: { readonly from: number; readonly term: number }[];
  #lastIndex: number;
  #commitIndex: number;
  #deliveredIndex: number;
  /** #cache[#cacheHead] has the index #cacheFrom. */
  readonly #cache: Entry[] = [];
  #cacheHead = 0;
  #cacheFrom: number;
  #cachedBytes = 0;
  #payloads: PayloadPool;
  /** The most recent slice of the cache. Followers at the same index share it. */
  #slice: readonly Entry[] = [];
  #sliceTo = 0;
  #sliceMaxBytes = 0;

  constructor(recovered: Recovered, reader: LogReader, maxCachedBytes: number) {
    const { firstIndex, lastIndex, terms, snapshot } = recovered;
    const covered = snapshot?.index ?? 0;
    this.#firstIndex = firstIndex;
    this.#termBefore = recovered.termBefore;
    this.#reader = reader;
    this.#maxCachedBytes = maxCachedBytes;
    this.#payloads = new PayloadPool(maxCachedBytes);
    this.#runs = [...terms];
    this.#lastIndex = lastIndex;
    this.#commitIndex = Math.max(covered, Math.min(recovered.hardState.commit, lastIndex));
    this.#deliveredIndex = covered;
    this.#cacheFrom = lastIndex + 1;
  }

  /** The index of the oldest retained entry, or lastIndex + 1 if the log is empty. */
  get firstIndex(): number {
    return this.#firstIndex;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  get lastTerm(): number {
    const runs = this.#runs;
    return runs.length === 0 ? this.#termBefore : runs[runs.length - 1].term;
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** Bytes of the entries in memory. */
  get cachedBytes(): number {
    return this.#cachedBytes;
  }

  /** The term of the entry at `index`, in [firstIndex - 1, lastIndex]; 0 at index 0. */
  termAt(index: number): number {
    invariant(
      index >= this.#firstIndex - 1 && index <= this.#lastIndex,
      'the index must be within the log',
    );
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      if (this.#runs[i].from <= index) return this.#runs[i].term;
    }
    return this.#termBefore;
  }

  /**
   * Returns the highest index, at most `index`, whose term is at most `term`. Terms before firstIndex - 1 are unknown,
   * so in that range it returns the highest index that cannot be ruled out.
   */
  lastAtOrBelowTerm(index: number, term: number): number {
    let at = Math.min(index, this.#lastIndex);
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      if (this.#runs[i].from > at) continue;
      if (this.#runs[i].term <= term) return at;
      at = this.#runs[i].from - 1;
    }
    return this.#termBefore <= term ? at : Math.min(at, this.#firstIndex - 2);
  }

  /**
   * Returns true if this log has the leader's entry (index, term), and therefore the leader's log up to it (§3.5).
   * Compacted entries are committed, so they match the log of any leader of the current term.
   */
  matches(index: number, term: number): boolean {
    if (index < this.#firstIndex - 1) return true;
    return index <= this.#lastIndex && this.termAt(index) === term;
  }

  /** Returns true if a log that ends at (lastIndex, lastTerm) is at least as up to date as this one (§3.6.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.#lastIndex);
  }

  /** Appends an entry and returns the stored copy. The caller may reuse the payload that it passed. */
  append({ index, term, kind, payload }: Entry): Entry {
    const entry = { index, term, kind, payload: this.#payloads.put(payload) };
    invariant(entry.index === this.#lastIndex + 1, 'entries must be consecutive');
    invariant(entry.term >= this.lastTerm, 'entry terms must not decrease');
    if (entry.term > this.lastTerm) this.#runs.push({ from: entry.index, term: entry.term });
    this.#lastIndex = entry.index;
    this.#cache.push(entry);
    this.#cachedBytes += entryBytes(entry);
    return entry;
  }

  /** Removes the entries from index `from` on, because they conflict with the leader's log. */
  truncate(from: number): void {
    invariant(from > this.#commitIndex, 'a committed entry must never be dropped');
    while (this.#runs.length > 0 && this.#runs[this.#runs.length - 1].from >= from) {
      this.#runs.pop();
    }
    this.#lastIndex = from - 1;
    if (from <= this.#cacheFrom) {
      this.#clearCache(from);
      return;
    }
    this.#slice = [];
    this.#payloads = new PayloadPool(this.#maxCachedBytes);
    const keep = this.#cacheHead + (from - this.#cacheFrom);
    for (let i = keep; i < this.#cache.length; i++) this.#cachedBytes -= entryBytes(this.#cache[i]);
    this.#cache.length = keep;
  }

  /**
   * Compacts the log up to `index`, which must already be delivered to the state machine. The cache is left to `trim`,
   * because a disk write may still use its entries.
   */
  compact(index: number): void {
    if (index < this.#firstIndex) return;
    invariant(index <= this.#deliveredIndex, 'only delivered entries can be compacted');
    this.#termBefore = this.termAt(index);
    this.#firstIndex = index + 1;
    let past = 0;
    while (past < this.#runs.length && this.#runs[past].from <= index) past++;
    this.#runs.splice(0, past);
  }

  /** Replaces the entire log with a snapshot that ends at (index, term). The log then starts after it (§5.3). */
  restart(index: number, term: number): void {
    invariant(index > this.#commitIndex, 'a committed entry must never be dropped');
    this.#runs.length = 0;
    this.#termBefore = term;
    this.#firstIndex = index + 1;
    this.#lastIndex = index;
    this.#clearCache(index + 1);
    this.coverTo(index);
  }

  /** Marks the entries up to `index` as committed and delivered by a snapshot. Delivery resumes after `index`. */
  coverTo(index: number): void {
    invariant(
      index >= this.#commitIndex && index <= this.#lastIndex,
      'the snapshot index must be between the commit index and the last index',
    );
    this.#commitIndex = index;
    this.#deliveredIndex = index;
  }

  /** Advances the commit index to `index`. A lower index is ignored. */
  commitTo(index: number): void {
    if (index <= this.#commitIndex) return;
    invariant(index <= this.#lastIndex, 'the commit index must not exceed the last index');
    this.#commitIndex = index;
  }

  /** The next committed entry to deliver is only on disk, as after a restart. */
  get deliversFromDisk(): boolean {
    return this.#deliveredIndex < this.#commitIndex && this.#deliveredIndex + 1 < this.#cacheFrom;
  }

  /** Marks all committed entries as delivered without reading them. Returns the commit index. */
  skipCommitted(): number {
    this.#deliveredIndex = this.#commitIndex;
    return this.#commitIndex;
  }

  /** Returns the next committed entries that were not yet delivered, up to about `maxBytes`. More may remain. */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (this.#deliveredIndex === this.#commitIndex) return [];
    const entries = this.slice(this.#deliveredIndex + 1, this.#commitIndex + 1, maxBytes);
    this.#deliveredIndex += entries.length;
    return entries;
  }

  /** Like {@link slice} up to the last entry, but returns no entries while the host is loading them from disk. */
  sliceIfLoaded(from: number, maxBytes: number): readonly Entry[] {
    const isOnDisk = from >= this.#firstIndex && from < this.#cacheFrom;
    const loaded = isOnDisk ? this.#reader.readIfLoaded?.(from, this.#cacheFrom, maxBytes) : null;
    return loaded ?? this.slice(from, this.#lastIndex + 1, maxBytes);
  }

  /**
   * Returns entries [from, toExclusive): as many as fit in `maxBytes`, but at least one. The result stops at the
   * boundary between disk and cache. The array is shared and must not be modified.
   */
  slice(from: number, toExclusive: number, maxBytes: number): readonly Entry[] {
    invariant(
      from >= this.#firstIndex && from < toExclusive && toExclusive <= this.#lastIndex + 1,
      'a slice must be within the log',
    );
    if (from < this.#cacheFrom) {
      const read = this.#reader.read(from, Math.min(toExclusive, this.#cacheFrom), maxBytes);
      invariant(
        read.length > 0 && read[0].index === from,
        'entries that are not cached must be on disk',
      );
      return read;
    }
    const same = this.#slice;
    if (
      same.length > 0 &&
      same[0].index === from &&
      this.#sliceTo === toExclusive &&
      this.#sliceMaxBytes === maxBytes
    ) {
      return same;
    }
    const start = this.#cacheHead + (from - this.#cacheFrom);
    const stop = start + (toExclusive - from);
    let end = start + 1;
    let bytes = entryBytes(this.#cache[start]);
    for (; end < stop; end++) {
      bytes += entryBytes(this.#cache[end]);
      if (bytes > maxBytes) break;
    }
    this.#slice = this.#cache.slice(start, end);
    this.#sliceTo = toExclusive;
    this.#sliceMaxBytes = maxBytes;
    return this.#slice;
  }

  /**
   * Evicts the oldest durable and applied entries until the cache is at a fraction of its limit, which leaves space for
   * new entries. It keeps only a few of the entries up to `replicatedIndex`, which no follower is known to lack.
   */
  trim(durableIndex: number, appliedIndex: number, replicatedIndex: number): void {
    const last = Math.min(durableIndex, appliedIndex, this.#deliveredIndex);
    const cache = this.#cache;
    while (this.#cacheFrom <= last) {
      const part = this.#cacheFrom <= replicatedIndex ? SPARE_PART : KEPT_PART;
      if (this.#cachedBytes <= this.#maxCachedBytes * part) break;
      const entry = cache[this.#cacheHead];
      this.#cachedBytes -= entryBytes(entry);
      this.#payloads.free(entry.payload);
      cache[this.#cacheHead] = EVICTED;
      this.#cacheHead++;
      this.#cacheFrom++;
    }
    if (this.#cacheHead >= 1024 && this.#cacheHead * 2 >= cache.length) {
      cache.splice(0, this.#cacheHead);
      this.#cacheHead = 0;
    }
  }

  /** Empties the cache, which then starts at index `from`. */
  #clearCache(from: number): void {
    this.#slice = [];
    // A disk write may still use the dropped payloads, so their memory is not reused.
    this.#payloads = new PayloadPool(this.#maxCachedBytes);
    this.#cache.length = 0;
    this.#cacheHead = 0;
    this.#cacheFrom = from;
    this.#cachedBytes = 0;
  }
}
