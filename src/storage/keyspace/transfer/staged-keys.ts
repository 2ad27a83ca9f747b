/**
 * Holds the keys that a slot migration is importing while another shard still owns them. These *staged* keys are in a
 * separate key index, which is invisible to commands, key counts, expiry, eviction, FLUSHALL, the digest and snapshots.
 * They move into the main index ("adoption") when this shard takes over their slots, or are discarded. All data members
 * have the same staged keys, because all apply the same committed entries.
 *
 * To change staged keys, this class temporarily swaps the staged and the main index in the store, and installs a
 * separate digest and an empty set of watched keys. It also turns off the recording of effects and undo data. Imported
 * effects are therefore applied as on a replica, even on a primary whose other keys have uncommitted changes.
 *
 * Invariants: the staged index exists only while it has keys, and no snapshot scan starts during that time. A running
 * scan therefore started before the keys were staged. It skips them even after adoption, as it skips every key that was
 * created after its start (snapshot-scan.ts).
 */
import { invariant } from '#base/invariant.ts';
import { Digest } from '#storage/keyspace/digest/digest.ts';
import { DigestPass } from '#storage/keyspace/digest/digest-pass.ts';
import type { EffectApplier } from '#storage/keyspace/effects/applier.ts';
import { countOf, dropStrays, discardTables, adoptStaged } from '#storage/keyspace/memory/flush.ts';
import { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { Watches } from '#storage/keyspace/watches.ts';

export class StagedKeys {
  readonly #store: Store;
  readonly #applier: EffectApplier;
  /** Created on first use. While the indexes are swapped, these fields hold those of the main keyspace. */
  #digest: Digest | null = null;
  #watches: Watches | null = null;

  constructor(store: Store, applier: EffectApplier) {
    this.#store = store;
    this.#applier = applier;
  }

  /** Number of staged keys in all slots. */
  get size(): number {
    return this.#store.stagedIndex?.size ?? 0;
  }

  /** Returns the number of staged keys in the slots from `first` to `last`. */
  count(first: number, last: number): number {
    const { stagedIndex } = this.#store;
    return stagedIndex === null ? 0 : countOf(stagedIndex, first, last + 1);
  }

  /** Returns the digest of the staged keys in these slots. It equals `KeyspaceCore.digestOf` for the same content. */
  digest(first: number, last: number): string {
    if (this.#store.stagedIndex === null) return '0'.repeat(32);
    return this.#withStagedIndex(() => this.#store.digest.textOf(first, last));
  }

  /** Like `KeyspaceCore.startDigestPass`, for staged keys. */
  startDigestPass(first: number, last: number): Pick<DigestPass, 'step'> {
    const pass = new DigestPass(this.#store, first, last);
    return {
      step: (maxBytes) =>
        this.#store.stagedIndex === null || this.#withStagedIndex(() => pass.step(maxBytes)),
    };
  }

  /** Applies another shard's effects in bytes[start, end) to the staged keys. Creates the staged index if needed. */
  apply(bytes: Uint8Array, start: number, end: number): void {
    const store = this.#store;
    if (store.stagedIndex === null) {
      store.stagedIndex = new SlotIndex(store.arena, store.table);
      this.#digest?.forget();
    }
    this.#withStagedIndex(() => this.#applier.apply(bytes, start, end));
    this.#settle();
  }

  /**
   * Moves the staged keys of these slots into the main keyspace, where the slots were empty.
   * @param committed the last batch before this point in the log. A FLUSHALL in a later batch deletes these keys too.
   *   Omit it only if no later FLUSHALL can have run.
   */
  adopt(first: number, last: number, committed = Infinity): void {
    const store = this.#store;
    const { stagedIndex } = store;
    if (stagedIndex !== null) {
      dropStrays(store, stagedIndex, first, last);
      adoptStaged(store, stagedIndex, first, last, committed);
      this.#gone(first, last);
    }
    store.watches.tablesWritten(first, last);
  }

  /** Discards the staged keys of these slots. They are freed in slices. */
  drop(first: number, last: number): void {
    const store = this.#store;
    const { stagedIndex } = store;
    if (stagedIndex === null) return;
    discardTables(store, stagedIndex, first, last + 1, store.memory.ofKeys(stagedIndex.size));
    this.#gone(first, last);
  }

  /** Updates the digest and the accounting after these slots were emptied. */
  #gone(first: number, last: number): void {
    for (let slot = first; slot <= last; slot++) this.#digest?.markSlot(slot);
    this.#settle();
  }

  /** Frees the staged index if it is empty, and updates the memory accounting. */
  #settle(): void {
    const store = this.#store;
    if (store.stagedIndex?.size === 0) {
      store.arena.free(store.stagedIndex.roots);
      store.stagedIndex = null;
    }
    store.memory.stagedChanged();
  }

  /** Runs `act` with the store switched to the staged keys. */
  #withStagedIndex<T>(act: () => T): T {
    const { recording, accessTimes } = this.#store;
    const { noTouch } = accessTimes;
    this.#swapIndexes();
    this.#store.recording = false;
    accessTimes.noTouch = false;
    try {
      return act();
    } finally {
      this.#swapIndexes();
      this.#store.recording = recording;
      accessTimes.noTouch = noTouch;
    }
  }

  #swapIndexes(): void {
    const store = this.#store;
    const { index, stagedIndex, digest, watches } = store;
    invariant(stagedIndex !== null, 'the staged index exists');
    store.index = stagedIndex;
    store.stagedIndex = index;
    store.digest = this.#digest ?? new Digest(store);
    this.#digest = digest;
    store.watches = this.#watches ?? new Watches();
    this.#watches = watches;
    store.forget();
  }
}
