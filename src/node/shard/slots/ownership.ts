/**
 * Records which slots this shard owns, and since which epoch. Routing, gossip and CLUSTER replies all take this shard's
 * slots from here. If two shards claim a slot, the claim with the higher epoch wins.
 *
 * Ownership is replicated through the log and changes when an entry is applied. Before the first such entry, the shard
 * owns the slots in its bootstrap record.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { AssignedRange } from '#protocol/slots/descriptor.ts';

/** The epoch of slots that a shard was formed with. */
const FIRST_EPOCH = 1;

export class Ownership {
  /** Ascending and disjoint. */
  ranges: readonly AssignedRange[] = [];
  /** The same slots without epochs, merged into as few inclusive ranges as possible. */
  spans: readonly (readonly [number, number])[] = [];
  /** The slots come from the log, not from the bootstrap record. */
  logged = false;
  /** The shard will never own slots again, and gossip reports it as removed. */
  retired = false;
  readonly #given: readonly AssignedRange[];
  /** 1 for each owned slot, for fast lookups. */
  readonly #owned = new Uint8Array(SLOT_COUNT);

  /** @param given the slots in the bootstrap record: inclusive ranges, ascending and disjoint. */
  constructor(given: readonly (readonly [number, number])[]) {
    this.#given = given.map(([first, last]) => ({ first, last, epoch: FIRST_EPOCH }));
    this.apply(null);
  }

  /** Whether the shard owns all slots. */
  get isWhole(): boolean {
    return this.spans.length === 1 && this.spans[0][0] === 0 && this.spans[0][1] === SLOT_COUNT - 1;
  }

  owns(slot: number): boolean {
    return this.#owned[slot] === 1;
  }

  /** Applies the slots from the log. Null means that no applied entry has set them. */
  apply(ranges: readonly AssignedRange[] | null): void {
    this.logged = ranges !== null;
    this.ranges = ranges ?? this.#given;
    this.spans = spansOf(this.ranges);
    this.#owned.fill(0);
    for (const [first, last] of this.spans) this.#owned.fill(1, first, last + 1);
  }
}

function spansOf(ranges: readonly AssignedRange[]): [number, number][] {
  const spans: [number, number][] = [];
  for (const { first, last } of ranges) {
    const before = spans.at(-1);
    if (before !== undefined && before[1] === first - 1) before[1] = last;
    else spans.push([first, last]);
  }
  return spans;
}
