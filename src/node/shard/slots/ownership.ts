/**
 * Which slots this shard owns, and since which epoch: the one truth for sessions, for what gossip tells the other
 * shards, and for what commands say of this one. Of two shards that claim a slot the one at the higher epoch owns it.
 *
 * It is state of the log, and changes when an entry is applied. Before the first entry about it the shard owns what its
 * bootstrap record names.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { SlotRange } from '#node/cluster/descriptor.ts';

/** The epoch of slots that a shard was formed with. */
const FIRST_EPOCH = 1;

export class Ownership {
  /** Ascending and disjoint. */
  ranges: readonly SlotRange[] = [];
  /** The same without epochs: as few inclusive ranges as there can be. */
  spans: readonly (readonly [number, number])[] = [];
  /** The log says so, not the bootstrap record. */
  logged = false;
  /** The shard is to have none any more: others hear that it is gone. */
  retired = false;
  readonly #given: readonly SlotRange[];
  /** 1 at each slot that is owned: for a quick look. */
  readonly #owned = new Uint8Array(SLOT_COUNT);

  /** @param given inclusive ranges, ascending and disjoint: what the bootstrap record says that the shard was given. */
  constructor(given: readonly (readonly [number, number])[]) {
    this.#given = given.map(([first, last]) => ({ first, last, epoch: FIRST_EPOCH }));
    this.apply(null);
  }

  /** Does it own all slots? */
  get isWhole(): boolean {
    return this.spans.length === 1 && this.spans[0][0] === 0 && this.spans[0][1] === SLOT_COUNT - 1;
  }

  owns(slot: number): boolean {
    return this.#owned[slot] === 1;
  }

  /** Takes what the log says; null: nothing, up to where it was applied. */
  apply(ranges: readonly SlotRange[] | null): void {
    this.logged = ranges !== null;
    this.ranges = ranges ?? this.#given;
    this.spans = spansOf(this.ranges);
    this.#owned.fill(0);
    for (const [first, last] of this.spans) this.#owned.fill(1, first, last + 1);
  }
}

function spansOf(ranges: readonly SlotRange[]): [number, number][] {
  const spans: [number, number][] = [];
  for (const { first, last } of ranges) {
    const before = spans.at(-1);
    if (before !== undefined && before[1] === first - 1) before[1] = last;
    else spans.push([first, last]);
  }
  return spans;
}
