/**
 * Chooses the members that a member dials. The members of a shard link to each other. So do all data members of the
 * cluster, for Pub/Sub, search, slot migration and the announcement of a new primary.
 *
 * Outside its shard, a log member needs only gossip: it may lead its shard or be its last survivor. It dials a few data
 * members for that, and no member of another shard dials it. A member accepts every link.
 */
import { utf8 } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';

/** The number of other shards that a log member links to. */
const LOG_MEMBER_LINKS = 3;

export interface PlannedMember {
  readonly name: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
}

/** Returns those of `members` that `self` dials. */
export function membersToDial<T extends PlannedMember>(
  self: PlannedMember,
  members: readonly T[],
): T[] {
  const own = members.filter(({ shard, name }) => shard === self.shard && name !== self.name);
  const others = members.filter(({ shard, kind }) => shard !== self.shard && kind !== 'log');
  if (self.kind !== 'log') return [...own, ...others];
  // The following shards spread these links evenly, and a new shard changes few of them.
  const byShard = Map.groupBy(others, ({ shard }) => shard);
  const shards = [...byShard.keys()].sort();
  const following = [
    ...shards.filter((shard) => shard > self.shard),
    ...shards.filter((shard) => shard < self.shard),
  ];
  // Members with the same number are usually in the same zone, so each link takes another one.
  const first = crc32c(utf8(self.name)) >>> 1;
  const chosen = following.slice(0, LOG_MEMBER_LINKS).map((shard, at) => {
    const candidates = byShard.get(shard) ?? [];
    return candidates[(first + at) % candidates.length];
  });
  return [...own, ...chosen];
}
