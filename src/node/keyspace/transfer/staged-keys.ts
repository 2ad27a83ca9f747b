/**
 * Keys that another shard still owns and is handing over: they lie aside, in an index of their own, which commands,
 * counts, expiry, eviction, FLUSHALL, the digest and walks do not see, until they are taken or dropped. They are the
 * same on all members, since all apply what is committed of them.
 *
 * To change them the store has the two indexes change places for as long as that takes, with a digest for them alone,
 * and with nobody who listens; nothing is recorded. So effects are applied as on a replica, and other keys may have
 * changes meanwhile that are not committed.
 *
 * Invariants: the index is there only while there are keys in it; no walk begins then. So one that is under way has
 * begun before them, and passes them over wherever they are: each record bears its number.
 */
import { invariant } from '#base/invariant.ts';
import { Digest } from '#node/keyspace/digest/digest.ts';
import { DigestPass } from '#node/keyspace/digest/digest-pass.ts';
import { countOf, dropStrays, letTablesGo, takeIn } from '#node/keyspace/memory/flush.ts';
import type { EffectApplier } from '#node/keyspace/effects/applier.ts';
import { SlotIndex } from '#node/keyspace/slot-index.ts';
import type { Store } from '#node/keyspace/store.ts';
import { Watches } from '#node/keyspace/watches.ts';

export class Aside {
  readonly #store: Store;
  readonly #applier: EffectApplier;
  /** Made when they are first needed; while keys aside are changed, those of all others. */
  #digest: Digest | null = null;
  #watches: Watches | null = null;

  constructor(store: Store, applier: EffectApplier) {
    this.#store = store;
    this.#applier = applier;
  }

  /** Keys aside, of all slots. */
  get size(): number {
    return this.#store.beside?.size ?? 0;
  }

  /** Those in the slots from `first` to `last`. */
  count(first: number, last: number): number {
    const { beside } = this.#store;
    return beside === null ? 0 : countOf(beside, first, last + 1);
  }

  /** 32 hexadecimal digits for those in these slots: as `KeyspaceCore.digestOf` has them for the same content. */
  digest(first: number, last: number): string {
    if (this.#store.beside === null) return '0'.repeat(32);
    return this.#within(() => this.#store.digest.textOf(first, last));
  }

  /** As `KeyspaceCore.digestAhead`. */
  digestAhead(first: number, last: number): Pick<DigestPass, 'step'> {
    const pass = new DigestPass(this.#store, first, last);
    return {
      step: (maxBytes) => this.#store.beside === null || this.#within(() => pass.step(maxBytes)),
    };
  }

  /** Applies bytes[start, end) of another shard's effects to keys aside; they are made when they are not there. */
  apply(bytes: Uint8Array, start: number, end: number): void {
    const store = this.#store;
    if (store.beside === null) {
      store.beside = new SlotIndex(store.arena, store.table);
      this.#digest?.forget();
    }
    this.#within(() => this.#applier.apply(bytes, start, end));
    this.#settle();
  }

  /**
   * The keys aside in these slots, which were empty, become keys like any other.
   * @param committed the last batch before that in the log. If keys may be flushed in one after it, say so: that has
   *   deleted these, too. Without it no FLUSHALL may be under way that comes after.
   */
  take(first: number, last: number, committed = Infinity): void {
    const store = this.#store;
    const { beside } = store;
    if (beside !== null) {
      dropStrays(store, beside, first, last);
      takeIn(store, beside, first, last, committed);
      this.#gone(first, last);
    }
    store.watches.tablesWritten(first, last);
  }

  /** The keys aside in these slots are given up; they are freed in slices. */
  drop(first: number, last: number): void {
    const store = this.#store;
    const { beside } = store;
    if (beside === null) return;
    letTablesGo(store, beside, first, last + 1, store.memory.ofKeys(beside.size));
    this.#gone(first, last);
  }

  /** Nothing lies aside in these slots any more. */
  #gone(first: number, last: number): void {
    for (let slot = first; slot <= last; slot++) this.#digest?.markSlot(slot);
    this.#settle();
  }

  /** Keys aside were changed, or went: without any there is no index. */
  #settle(): void {
    const store = this.#store;
    if (store.beside?.size === 0) {
      store.arena.free(store.beside.roots);
      store.beside = null;
    }
    store.memory.besideChanged();
  }

  /** Does something while the store is about keys aside. */
  #within<T>(act: () => T): T {
    const { recording, accessTimes } = this.#store;
    const { kept } = accessTimes;
    this.#changePlaces();
    this.#store.recording = false;
    accessTimes.kept = false;
    try {
      return act();
    } finally {
      this.#changePlaces();
      this.#store.recording = recording;
      accessTimes.kept = kept;
    }
  }

  #changePlaces(): void {
    const store = this.#store;
    const { index, beside, digest, watches } = store;
    invariant(beside !== null, 'there are keys aside');
    store.index = beside;
    store.beside = index;
    store.digest = this.#digest ?? new Digest(store);
    this.#digest = digest;
    store.watches = this.#watches ?? new Watches();
    this.#watches = watches;
    store.forget();
  }
}
