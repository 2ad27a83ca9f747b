/**
 * Loads the cold values of the next log entries in parallel, so that applying the entries rarely blocks. It also limits
 * the loads of one event-loop iteration to a slice.
 */
import type { Entry } from '#protocol/log/entry.ts';
import {
  EFFECTS_HEADER_BYTES,
  effectsFlags,
  FIRST_PART,
  KIND_EFFECTS,
} from '#storage/feed/payload.ts';
import { NeededKeys } from '#storage/keyspace/tier/needed-keys.ts';
import { LoadWaiter } from '#storage/keyspace/tier/read-ahead.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';

/** One group of entries ends at this much log, or at this share of the resident limit in cold values. */
const MAX_LOG_BYTES = 1 << 20;
const MAX_COLD_SHARE = 0.02;

export class EntriesAhead {
  readonly #tier: Tier;
  readonly #loads = new LoadWaiter();
  /** The values of the entries up to this index have been requested. */
  #requestedIndex = 0;
  #sliceEndBytes = 0;

  constructor(tier: Tier) {
    this.#tier = tier;
  }

  /** Memory is full. The tier wakes the member when that may have changed. */
  get lacksMemory(): boolean {
    return this.#tier.mustWait || this.#tier.refusesEntries;
  }

  get isWaiting(): boolean {
    return this.#loads.pending > 0 || this.lacksMemory;
  }

  get isSliceOver(): boolean {
    return this.#tier.costs.totalBytes >= this.#sliceEndBytes;
  }

  startSlice(): void {
    this.#sliceEndBytes = this.#tier.sliceEndBytes;
  }

  endSlice(): void {
    this.#sliceEndBytes = 0;
  }

  /** Returns true if `entries[at]` can be applied now. */
  isReady(entries: readonly Entry[], at: number): boolean {
    if (this.lacksMemory) return false;
    if (entries[at].index > this.#requestedIndex) this.#request(entries, at);
    return this.#loads.pending === 0;
  }

  /** Counts the loads that a replay of this applied entry would repeat. */
  countLoads(entry: Entry): void {
    const keys = neededKeysOf(entry);
    while (keys?.next() === true) this.#tier.countForReplay(entry.payload, keys.start, keys.end);
  }

  /** Forgets the requests, because the log is applied again. */
  reset(): void {
    this.#requestedIndex = 0;
  }

  #request(entries: readonly Entry[], from: number): void {
    let coldBytesLeft = this.#tier.limitBytes * MAX_COLD_SHARE;
    let logBytes = 0;
    for (
      let at = from;
      at < entries.length && logBytes < MAX_LOG_BYTES && coldBytesLeft > 0;
      at++
    ) {
      const { index, payload } = entries[at];
      this.#requestedIndex = index;
      logBytes += payload.length;
      const keys = neededKeysOf(entries[at]);
      while (coldBytesLeft > 0 && keys?.next() === true)
        coldBytesLeft -= this.#tier.request(payload, keys.start, keys.end, this.#loads);
    }
  }
}

function neededKeysOf({ kind, payload }: Entry): NeededKeys | null {
  if (kind !== KIND_EFFECTS || payload.length <= EFFECTS_HEADER_BYTES) return null;
  // The later parts of a large unit start in the middle of an effect.
  if ((effectsFlags(payload) & FIRST_PART) === 0) return null;
  return new NeededKeys(payload, EFFECTS_HEADER_BYTES);
}
