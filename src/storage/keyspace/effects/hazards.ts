/**
 * Tracks hazards: the keys, present or absent, that have an uncommitted effect, and the batch number of that effect. A
 * reply that depends on such a key must wait until that batch is committed (rule W2 in docs/internals/write-path.md).
 * Hazards are stored by key hash, separately from the keys, so deleted keys have them too. Two keys with the same hash
 * share a hazard, so a reply may wait longer than necessary but is never sent too early.
 *
 * Two hash tables alternate. New hazards are added to the "young" table. When everything in the "old" table is
 * committed, it is emptied and becomes the young one. Each hazard stores its batch number, so the timing of this swap
 * does not affect results. Emptying a table normally writes no entries: it increments the table's `generation` counter
 * (unrelated to a shard's generation), and entries with another value count as empty. The tables start small enough for
 * the CPU cache (48 KiB each, for batches of up to 2000 changed keys) and grow for larger batches.
 *
 * Batch numbers are stored modulo 2^32. Those of hazards are within 2^31 of the last committed batch.
 */
import { invariant } from '#base/invariant.ts';

const FIRST_SLOTS = 4096;
/** A table shrinks to its initial size if less than a sixteenth of it was used. */
const SPARSE = 16;

/** An open-addressing table of {hash, batch number, generation}. A slot from another generation counts as empty. */
class HazardTable {
  slots = new Int32Array(FIRST_SLOTS * 3);
  mask = FIRST_SLOTS - 1;
  generation = 1;
  used = 0;
  /** The highest batch number in the table. */
  newest = 0;

  /** Empties the table. It keeps its size unless it was sparse, because a large table causes cache misses. */
  empty(): void {
    const { used } = this;
    this.used = 0;
    this.newest = 0;
    if (this.mask >= FIRST_SLOTS && used * SPARSE < this.mask) {
      this.slots = new Int32Array(FIRST_SLOTS * 3);
      this.mask = FIRST_SLOTS - 1;
      this.generation = 1;
      return;
    }
    this.generation = (this.generation + 1) | 0;
    if (this.generation !== 0) return;
    this.slots.fill(0);
    this.generation = 1;
  }

  /** Returns the offset at which the hash is stored or would be inserted. */
  slotOf(hash: number): number {
    const { slots, mask, generation } = this;
    let at = ((hash ^ (hash >>> 15)) & mask) * 3;
    while (slots[at + 2] === generation && slots[at] !== hash) {
      at = at === mask * 3 ? 0 : at + 3;
    }
    return at;
  }

  raise(hash: number, batch: number): void {
    const at = this.slotOf(hash);
    const { slots } = this;
    slots[at + 1] = batch;
    this.newest = batch;
    if (slots[at + 2] === this.generation) return;
    slots[at] = hash;
    slots[at + 2] = this.generation;
    if (++this.used * 2 > this.mask) this.#grow();
  }

  /** Calls `visit` for each hazard. */
  forEach(visit: (hash: number, batch: number) => void): void {
    const { slots, generation } = this;
    for (let at = 0; at < slots.length; at += 3) {
      if (slots[at + 2] === generation) visit(slots[at], slots[at + 1]);
    }
  }

  #grow(): void {
    const old = this.slots;
    const { generation } = this;
    this.mask = this.mask * 2 + 1;
    this.slots = new Int32Array((this.mask + 1) * 3);
    for (let from = 0; from < old.length; from += 3) {
      if (old[from + 2] !== generation) continue;
      const at = this.slotOf(old[from]);
      this.slots[at] = old[from];
      this.slots[at + 1] = old[from + 1];
      this.slots[at + 2] = generation;
    }
  }
}

export class Hazards {
  /** The last committed batch. Hazards at or below it have ended. */
  committedBatch = 0;
  #young = new HazardTable();
  #old = new HazardTable();
  #newest = 0;
  /** A hazard over every key (FLUSHALL). */
  #all = 0;
  readonly #slots = new Map<number, number>();

  /** Returns the batch that a reader of the key with this hash must wait for, or 0. Ignores slot hazards. */
  ofKey(hash: number): number {
    if (this.#newest <= this.committedBatch) return 0;
    return this.#find(hash);
  }

  #find(hash: number): number {
    const committed = this.committedBatch | 0;
    let ahead = 0;
    if (this.#young.used > 0) ahead = this.#aheadIn(this.#young, hash, committed);
    if (ahead <= 0 && this.#old.used > 0) ahead = this.#aheadIn(this.#old, hash, committed);
    const batch = ahead > 0 ? this.committedBatch + ahead : 0;
    return this.#all > this.committedBatch && this.#all > batch ? this.#all : batch;
  }

  /** Returns how far the hazard's batch is ahead of the committed one; 0 or less if there is no hazard. */
  #aheadIn(table: HazardTable, hash: number, committed: number): number {
    const at = table.slotOf(hash);
    const { slots } = table;
    return slots[at + 2] === table.generation ? (slots[at + 1] - committed) | 0 : 0;
  }

  /** True if any slot has a hazard. Readers must then check {@link ofSlot} too. */
  get anySlot(): boolean {
    return this.#slots.size > 0;
  }

  ofSlot(slot: number): number {
    const batch = this.#slots.get(slot) ?? 0;
    return batch > this.committedBatch ? batch : 0;
  }

  /** Records that the key with this hash has an effect in batch `batch`. Batch numbers never decrease. */
  raise(hash: number, batch: number): void {
    if (batch !== this.#newest) this.#note(batch);
    this.#young.raise(hash, batch | 0);
  }

  raiseAll(batch: number): void {
    this.#note(batch);
    this.#all = batch;
  }

  raiseSlot(slot: number, batch: number): void {
    this.#note(batch);
    this.#slots.set(slot, batch);
  }

  /** Ends the hazards of all batches up to and including `batch`. */
  committed(batch: number): void {
    if (batch <= this.committedBatch) return;
    this.committedBatch = batch;
    this.#swapTables();
    if (this.#slots.size === 0) return;
    for (const [slot, raised] of this.#slots) if (raised <= batch) this.#slots.delete(slot);
  }

  /** Removes the hazards of the batches after `batch`, which were undone. */
  undone(batch: number): void {
    if (this.#newest <= batch) return;
    const rest = new HazardTable();
    const keep = (hash: number, raised: number): void => {
      if (((raised - (batch | 0)) | 0) <= 0) rest.raise(hash, raised);
    };
    this.#old.forEach(keep);
    this.#young.forEach(keep);
    this.#young = rest;
    this.#old = new HazardTable();
    this.#newest = batch;
    // The newest remaining batch is unknown. Use an upper bound, so that the table is not emptied too early.
    rest.newest = batch | 0;
    if (this.#all > batch) this.#all = 0;
    for (const [slot, raised] of this.#slots) if (raised > batch) this.#slots.delete(slot);
  }

  /** Removes all hazards, after their changes were discarded. */
  clear(): void {
    this.#young = new HazardTable();
    this.#old = new HazardTable();
    this.#newest = 0;
    this.#all = 0;
    this.#slots.clear();
  }

  #note(batch: number): void {
    invariant(batch > this.committedBatch, 'an effect is recorded before its batch is committed');
    invariant(batch >= this.#newest, 'batches are filled in order');
    this.#newest = batch;
    this.#swapTables();
  }

  /** Swaps the tables if all hazards in the old one have ended. */
  #swapTables(): void {
    const old = this.#old;
    if (old.used > 0 && ((old.newest - (this.committedBatch | 0)) | 0) > 0) return;
    if (this.#young.used === 0) return;
    old.empty();
    this.#old = this.#young;
    this.#young = old;
  }
}
