/**
 * Assigns a zone to each member, and evaluates how well the members are actually spread.
 *
 * Invariants:
 * - A member that already has a zone keeps it, because its volume is there.
 * - The other voters of a shard are spread as evenly as possible. With three or more zones, no zone then holds a
 *   majority, unless existing volumes force it.
 * - With lower priority, a shard's data members get different zones, and so do the initial primaries of different
 *   shards.
 * - The result is deterministic.
 */
import { truncatedList } from '#api/truncated-list.ts';
import type { Member } from './members.ts';
import { shardNumber } from './members.ts';

export type ZoneSpread = 'Required' | 'Preferred' | 'Disabled';

/**
 * Returns the `zoneSpread` of a new cluster whose spec has none.
 * @param ofAllNodes includes the nodes that cannot run members, because the members' own pool may still be empty.
 */
export function defaultZoneSpread(
  usable: readonly string[],
  ofAllNodes: Iterable<string>,
): ZoneSpread {
  if (usable.length >= 3) return 'Required';
  return [...usable, ...ofAllNodes].some((zone) => zone !== '') ? 'Preferred' : 'Disabled';
}

/** Returns how many of a shard's voters can fail together while the others are still a majority. */
export function tolerableLoss(voters: number): number {
  return Math.floor((voters - 1) / 2);
}

/** Returns the spec's zones or, if it has none, the nodes' zones, deduplicated and sorted. */
export function usableZones(
  asked: readonly string[],
  ofNodes: readonly string[],
): readonly string[] {
  const zones = asked.length > 0 ? asked : ofNodes.filter((zone) => zone !== '');
  return [...new Set(zones)].toSorted();
}

/**
 * Returns a zone for each of `members`.
 * @param members all desired members, shard by shard, data members first.
 * @param zones the usable zones. If there are none, no new zone is assigned.
 * @param fixed the zones of members that already have one, from a volume or an earlier decision.
 */
export function assignZones(
  members: readonly Member[],
  zones: readonly string[],
  fixed: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const assigned = new Map<string, string>();
  /** The number of members of each group in each zone. */
  const counts = new Map<string, number>();
  const assign = (member: Member, zone: string): void => {
    assigned.set(member.name, zone);
    for (const group of groupsOf(member)) {
      const key = `${zone} ${group}`;
      counts.set(key, (counts.get(key) ?? 0) + 1);
    }
  };
  for (const member of members) {
    const zone = fixed.get(member.name);
    if (zone !== undefined) assign(member, zone);
  }
  if (zones.length === 0) return assigned;
  for (const member of members) {
    if (assigned.has(member.name)) continue;
    const turn = shardNumber(member.shard) - 1 + member.ordinal - 1;
    const scored = zones.map((zone, at) => {
      const rivals = groupsOf(member).map((group) => counts.get(`${zone} ${group}`) ?? 0);
      return {
        zone,
        score: [...rivals, (at + zones.length - (turn % zones.length)) % zones.length],
      };
    });
    scored.sort((one, other) => compare(one.score, other.score));
    assign(member, scored[0].zone);
  }
  return assigned;
}

/**
 * Returns the groups whose members should be in different zones, most important first: the shard's voters, its members
 * of the same kind, members with the same kind and ordinal in all shards (such as first primaries), and all members of
 * the same kind.
 */
function groupsOf({ shard, kind, ordinal }: Member): readonly string[] {
  return [shard, `${shard} ${kind}`, `${kind} ${ordinal}`, kind];
}

function compare(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((value, index) => value !== other[index]);
  return at === -1 ? 0 : one[at] - other[at];
}

/** A voter and its actual zone, which is undefined if its node is unknown or has no zone. */
export interface PlacedVoter {
  readonly name: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  readonly zone: string | undefined;
}

export interface SpreadResult {
  /** MultiAZ: after the loss of any one zone each shard still has a majority and a data member. */
  readonly availabilityMode: 'MultiAZ' | 'SingleAZ';
  /** Reason of the condition ZoneSpread; True only for `Spread`. */
  readonly reason: 'Spread' | 'Concentrated' | 'TooFewZones' | 'ZonesUnknown';
  readonly message: string;
}

/** Evaluates how the voters of all shards are actually spread. */
export function evaluateSpread(voters: readonly PlacedVoter[]): SpreadResult {
  const unknown = voters.filter((voter) => voter.zone === undefined);
  if (voters.length === 0 || unknown.length > 0) {
    const names = truncatedList(unknown.map((voter) => voter.name));
    const message = voters.length === 0 ? 'no voters yet' : `the zone of ${names} is unknown`;
    return { availabilityMode: 'SingleAZ', reason: 'ZonesUnknown', message };
  }
  const zones = new Set(voters.map((voter) => voter.zone));
  const shards = Map.groupBy(voters, (voter) => voter.shard);
  for (const [shard, members] of shards) {
    for (const zone of zones) {
      const here = members.filter((voter) => voter.zone === zone).length;
      if (here <= tolerableLoss(members.length)) continue;
      return {
        availabilityMode: 'SingleAZ',
        reason: zones.size < 3 ? 'TooFewZones' : 'Concentrated',
        message: `shard ${shard} would lose its majority if ${zone} failed: ${here} of ${members.length} voters are there`,
      };
    }
  }
  const single = [...shards].find(([, members]) => {
    const data = members.filter((voter) => voter.kind === 'data');
    return new Set(data.map((voter) => voter.zone)).size < 2;
  });
  return {
    availabilityMode: single === undefined ? 'MultiAZ' : 'SingleAZ',
    reason: 'Spread',
    message: `voters of every shard are spread over ${zones.size} zones, none of which holds a majority`,
  };
}

/**
 * Chooses a voter to move out of a zone that its shard cannot afford to lose; null if there is none, or if a zone is
 * unknown. `full` lists the zones that must not receive the voter. Each move to another zone lowers the number of
 * excess voters, so the moves end.
 */
export function crowdedVoter<Voter extends PlacedVoter>(
  voters: readonly Voter[],
  primary: string,
): { readonly voter: Voter; readonly full: readonly string[] } | null {
  const limit = tolerableLoss(voters.length);
  const byZone = Map.groupBy(voters, ({ zone = '' }) => zone);
  if (limit < 1 || byZone.has('')) return null;
  const crowd = [...byZone.values()].find(({ length }) => length > limit);
  if (crowd === undefined) return null;
  // A log member has no clients to disconnect, but one data member should survive the zone.
  const hasAllData = voters.every((one) => one.kind === 'log' || crowd.includes(one));
  const movable = crowd.filter(({ name }) => name !== primary);
  const voter = movable.find(({ kind }) => kind === (hasAllData ? 'data' : 'log')) ?? movable[0];
  const full = [...byZone].flatMap(([zone, { length }]) => (length >= limit ? [zone] : []));
  return { voter, full: full.toSorted() };
}
