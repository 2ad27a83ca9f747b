/**
 * Can a cluster have as many shards as it is asked for? What has begun goes on; what has not waits until members can
 * move slots, and until the data fits. Pure.
 */
import { whyTooFew } from './capacity.ts';
import type { Member, Shape } from './members.ts';
import { whyFixed } from './resharding.ts';
import { primaryOf, type SeenMember } from './shard.ts';
import { type PlannedShard, planShards, type ShardRecords } from './shards.ts';

export interface ShardsDecision {
  readonly shards: readonly PlannedShard[];
  /** Why there are not as many as asked for; null when there are, or are to be. */
  readonly refusal: {
    readonly reason: 'ShardsWait' | 'DataTooLarge';
    readonly message: string;
  } | null;
}

/** What is there of a cluster. */
export interface ShapeFacts {
  readonly records: ShardRecords;
  /** Members that are there, whoever wants them, and what they say. */
  readonly members: readonly (Member & Pick<SeenMember, 'status'>)[];
  /** Names of the shards that were on their way out at the last look. */
  readonly going: readonly string[];
  /** Why the cluster stays as it is whatever its members can do; '' for no such reason. */
  readonly hindrance: string;
}

export function decideShards(numShards: number, facts: ShapeFacts): ShardsDecision {
  const { records } = facts;
  const asked = planShards(numShards, records);
  const formed = records.formed.length - records.retiring.size;
  if (asked.every(({ slots }) => slots !== null)) {
    const message = `numShards stays ${asked.length} until all of these shards are formed`;
    const refusal =
      asked.length === numShards ? null : ({ reason: 'ShardsWait', message } as const);
    return { shards: asked, refusal };
  }
  const refusal = hasBegun(facts, asked) ? null : judge(facts, numShards);
  if (refusal === null) return { shards: asked, refusal };
  const message = `numShards stays ${formed}: ${refusal.message}`;
  return { shards: planShards(formed, records), refusal: { ...refusal, message } };
}

/** Nothing changes, or it is under way: a shard that is being made is never taken back for what passes. */
function hasBegun(
  { records, members, going }: ShapeFacts,
  asked: readonly PlannedShard[],
): boolean {
  const formed = new Set(records.formed.map(({ shard }) => shard));
  const added = asked.filter(({ name }) => !formed.has(name));
  if (added.length > 0) {
    const existing = new Set(members.map(({ shard }) => shard));
    return added.some(({ name }) => existing.has(name));
  }
  return asked.filter((shard) => shard.leaving).every(({ name }) => going.includes(name));
}

function judge(
  { records, members, hindrance }: ShapeFacts,
  numShards: number,
): ShardsDecision['refusal'] {
  const waits = (message: string) => ({ reason: 'ShardsWait', message }) as const;
  if (hindrance !== '') return waits(hindrance);
  const ofShard = Map.groupBy(members, ({ shard }) => shard);
  const shards = records.formed.map(({ shard: name }) => {
    const seen = ofShard.get(name) ?? [];
    return { name, members: seen, primary: primaryOf(seen) };
  });
  const fixed = whyFixed(shards);
  if (fixed !== '') return waits(fixed);
  const silent = shards.find(({ primary }) => primary === undefined);
  if (silent !== undefined) return waits(`shard ${silent.name} has no primary now`);
  const primaries = shards.flatMap(({ primary }) => primary?.status ?? []);
  const message = numShards < shards.length ? whyTooFew(primaries, numShards) : '';
  return message === '' ? null : { reason: 'DataTooLarge', message };
}

/** A cluster of several shards is in cluster mode whatever is asked for: no one primary has all keys. */
export function decideClusterMode(
  wanted: boolean,
  { numShards }: Pick<Shape, 'numShards'>,
): { readonly clusterMode: boolean; readonly refused: readonly string[] } {
  if (wanted || numShards === 1) return { clusterMode: wanted, refused: [] };
  return { clusterMode: true, refused: [`clusterMode stays true: there are ${numShards} shards`] };
}
