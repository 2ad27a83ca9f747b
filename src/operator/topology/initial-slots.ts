/**
 * With which slots new shards are formed: those of a cluster that begins with its share of all; one that is added to
 * others with none, or with what was lost and is nobody's. Pure.
 */
import { unownedSlots } from './resharding.ts';
import type { ShardView } from './shard.ts';
import type { PlannedShard } from './shards.ts';
import type { SlotRange } from './slots.ts';

export interface GrantFacts {
  readonly isFormed: (shard: string) => boolean;
  /** All slots have been served once: from then on they may have moved. */
  readonly hasServed: boolean;
  /** Who owned what at an earlier look. */
  readonly before: readonly { readonly name: string; readonly slots: readonly string[] }[];
  /** @param grants as in `ShardFacts` */
  readonly view: (shard: PlannedShard, grants?: readonly SlotRange[] | null) => ShardView;
}

/** All shards that are planned, in their order. */
export function viewShards(
  planned: readonly PlannedShard[],
  { isFormed, hasServed, before, view }: GrantFacts,
): readonly ShardView[] {
  const formed = planned.filter(({ name }) => isFormed(name)).map((one) => view(one));
  if (formed.length === planned.length) return formed;
  const isNew =
    formed.length === 0 || (!hasServed && planned.every((shard) => shard.slots !== null));
  if (isNew) {
    const begin = (shard: PlannedShard) => view(shard, shard.slots === null ? [] : undefined);
    return planned.map((shard) => formed.find(({ name }) => name === shard.name) ?? begin(shard));
  }
  const free = unownedSlots(formed, before);
  const known = new Map(formed.map((shard) => [shard.name, shard]));
  const [first] = planned.filter(({ name }) => !known.has(name));
  return planned.map((shard) => {
    const seen = known.get(shard.name);
    if (seen !== undefined) return seen;
    // What a shard had whose disks were lost is nobody's, and goes to the one that takes its place.
    const { slots } = shard;
    if (free !== null && slots !== null && free.some((range) => isWithin(slots, range))) {
      return view(shard, [slots]);
    }
    return view(shard, free === null || shard === first ? free : []);
  });
}

function isWithin([first, last]: SlotRange, [from, to]: SlotRange): boolean {
  return from <= first && last <= to;
}
