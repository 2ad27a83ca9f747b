/**
 * Decides the slots with which new shards are formed. A shard of a new cluster gets an equal share. A shard that is
 * added later normally gets none, and slots migrate to it afterward. The exception is slots without an owner, as after
 * a shard lost all its disks: they go directly to a new shard. The functions are pure.
 */
import { unownedSlots } from './resharding.ts';
import type { ShardView } from './shard.ts';
import type { PlannedShard } from './shards.ts';
import type { SlotRange } from './slots.ts';

export interface GrantInputs {
  readonly isFormed: (shard: string) => boolean;
  /** True once all slots have been served. From then on, they may have migrated. */
  readonly hasServed: boolean;
  /** The slots that each shard owned in an earlier reconcile. */
  readonly before: readonly { readonly name: string; readonly slots: readonly string[] }[];
  /** @param grants as in `SourceState` */
  readonly view: (shard: PlannedShard, grants?: readonly SlotRange[] | null) => ShardView;
}

/** Returns a view of each planned shard, in order. */
export function viewShards(
  planned: readonly PlannedShard[],
  { isFormed, hasServed, before, view }: GrantInputs,
): readonly ShardView[] {
  const formed = planned.filter(({ name }) => isFormed(name)).map((one) => view(one));
  if (formed.length === planned.length) return formed;
  const known = new Map(formed.map((shard) => [shard.name, shard]));
  const isNew =
    formed.length === 0 || (!hasServed && planned.every((shard) => shard.slots !== null));
  if (isNew) {
    const begin = (shard: PlannedShard) => view(shard, shard.slots === null ? [] : undefined);
    return planned.map((shard) => known.get(shard.name) ?? begin(shard));
  }
  const free = unownedSlots(formed, before);
  const [first] = planned.filter(({ name }) => !known.has(name));
  return planned.map((shard) => {
    const seen = known.get(shard.name);
    if (seen !== undefined) return seen;
    // The slots of a shard whose disks were lost have no owner, and go to its replacement.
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
