/**
 * Decides whether a cluster can change to the requested number of shards. A change that has started continues. A new
 * one waits until the members can migrate slots and the data fits. The functions are pure.
 */
import { truncatedList } from '#api/truncated-list.ts';
import { parseSlotRange } from '#base/slot.ts';
import { countSlots } from './assignment/balance.ts';
import { whyTooFew } from './capacity.ts';
import { FOLLOWING_PAUSE } from './following/inputs.ts';
import type { Member, Shape } from './members.ts';
import { primaryOf, type SeenMember, reportsEmptyVolume } from './shard.ts';
import { type PlannedShard, planShards, type ShardRecords } from './shards.ts';

export interface ShardsDecision {
  readonly shards: readonly PlannedShard[];
  /** The reason why the requested count is refused; null if it is accepted. */
  readonly refusal: {
    readonly reason: 'ShardsWait' | 'DataTooLarge' | 'AutoscalingRemoved';
    readonly message: string;
  } | null;
}

/** The observed shards and members of a cluster. */
export interface ObservedShape {
  readonly records: ShardRecords;
  /** The existing members, desired or not, with their statuses. */
  readonly members: readonly (Member & Pick<SeenMember, 'status'>)[];
  /** Names of the shards that were being removed in the previous reconcile. */
  readonly going: readonly string[];
  /** An external reason why the shard count must not change; '' for none. */
  readonly blocker: string;
}

/** @param subject names the count in a refusal */
export function decideShards(
  numShards: number,
  stored: ObservedShape,
  subject = 'numShards',
): ShardsDecision {
  const records = correctedByMembers(stored);
  const observed = { ...stored, records };
  const asked = planShards(numShards, records);
  const count = countOf(records);
  if (records.held.length > 0) {
    const message = `${subject} stays ${count} until the record of shard ${truncatedList(records.held)} is rebuilt`;
    return {
      shards: planShards(count, records),
      refusal: count === numShards ? null : { reason: 'ShardsWait', message },
    };
  }
  if (asked.every(({ slots }) => slots !== null)) {
    const message = `${subject} stays ${asked.length} until all of these shards are formed`;
    const refusal =
      asked.length === numShards ? null : ({ reason: 'ShardsWait', message } as const);
    return { shards: asked, refusal };
  }
  const refusal = hasBegun(observed, asked) ? null : evaluate(observed, numShards);
  if (refusal === null) return { shards: asked, refusal };
  const message = `${subject} stays ${count}: ${refusal.message}`;
  return { shards: planShards(count, records), refusal: { ...refusal, message } };
}

/** Returns the number of shards that are formed or may hold data, without those whose removal is final. */
export function currentShardCount(observed: ObservedShape): number {
  return countOf(correctedByMembers(observed));
}

function countOf({ formed, retiring, held }: ShardRecords): number {
  return formed.length - retiring.size + held.length;
}

/** The members' logs take precedence over the stored records. `held` keeps only the shards that have no record. */
function correctedByMembers({ records, members }: ObservedShape): ShardRecords {
  const held = new Set(records.held);
  const retiring = new Set(records.retiring);
  const formed = new Map(records.formed.map((record) => [record.shard, record]));
  let { isAdopted } = records;
  for (const [shard, seen] of Map.groupBy(members, (member) => member.shard)) {
    if (seen.some(({ status }) => status?.formed === true)) held.add(shard);
    if (seen.every(({ status }) => reportsEmptyVolume(status))) held.delete(shard);
    const record = formed.get(shard);
    const status = primaryOf(seen)?.status;
    if (record === undefined || status === undefined) continue;
    if (status.retired) retiring.add(shard);
    // Slots migrate only after all initial shards were formed.
    isAdopted ||= countSlots(status.slots.map(parseSlotRange)) > countSlots(record.slots);
  }
  for (const { shard } of [...records.formed, ...records.retired]) held.delete(shard);
  return { ...records, held: [...held].toSorted(), retiring, isAdopted };
}

/** True if nothing changes or the change has started. A temporary problem never cancels a shard that is being added. */
function hasBegun(
  { records, members, going, blocker }: ObservedShape,
  asked: readonly PlannedShard[],
): boolean {
  const formed = new Set(records.formed.map(({ shard }) => shard));
  const added = asked.filter(({ name }) => !formed.has(name));
  if (added.length > 0) {
    // Members that were created just before the cluster was formed would get no slots until its promotion.
    if (blocker === FOLLOWING_PAUSE) return false;
    const existing = new Set(members.map(({ shard }) => shard));
    return added.some(({ name }) => existing.has(name));
  }
  return asked.filter((shard) => shard.leaving).every(({ name }) => going.includes(name));
}

function evaluate(
  { records, members, blocker }: ObservedShape,
  numShards: number,
): ShardsDecision['refusal'] {
  const waits = (message: string) => ({ reason: 'ShardsWait', message }) as const;
  if (blocker !== '') return waits(blocker);
  const ofShard = Map.groupBy(members, ({ shard }) => shard);
  const shards = records.formed.map(({ shard: name }) => {
    const seen = ofShard.get(name) ?? [];
    return { name, primary: primaryOf(seen) };
  });
  const silent = shards.find(({ primary }) => primary === undefined);
  if (silent !== undefined) return waits(`shard ${silent.name} has no primary now`);
  const primaries = shards.flatMap(({ primary }) => primary?.status ?? []);
  // The status that `blocker` comes from may be lost.
  if (primaries.some(({ following }) => following.isFollowing)) return waits(FOLLOWING_PAUSE);
  if (numShards >= shards.length) return null;
  const message = whyTooFew(primaries, numShards);
  if (message !== '') return { reason: 'DataTooLarge', message };
  if (primaries.some(({ isBuildingIndexes }) => isBuildingIndexes))
    return waits('the data size is unknown until the search indexes are built');
  return null;
}

/** A cluster with several shards always runs in cluster mode, because no single primary has all keys. */
export function decideClusterMode(
  wanted: boolean,
  { numShards }: Pick<Shape, 'numShards'>,
): { readonly clusterMode: boolean; readonly refused: readonly string[] } {
  if (wanted || numShards === 1) return { clusterMode: wanted, refused: [] };
  return { clusterMode: true, refused: [`clusterMode stays true: there are ${numShards} shards`] };
}
