/** Lists the shards and members of a local cluster: those that its manifest requests, and those that exist. */
import type { MemberStatus } from '#admin-client/wire.ts';
import {
  type Member,
  memberCounts,
  shardMembers,
  withLeaving,
} from '#operator/topology/members.ts';
import {
  decideShards,
  type ShapeFacts,
  type ShardsDecision,
} from '#operator/topology/shard-count.ts';
import type { ClusterDefinition } from './definition.ts';
import type { ClusterFiles } from './files.ts';
import { existingMembers, readShardRecords } from './records.ts';

export interface Roster extends ShardsDecision {
  /** Includes members that are being removed. */
  readonly members: readonly Member[];
  /** Shards that were formed and have not been removed. */
  readonly formed: ReadonlySet<string>;
}

export interface RosterFacts extends Pick<ShapeFacts, 'going' | 'hindrance'> {
  /** The running members. */
  readonly running: readonly Member[];
  /** Returns null if the member does not respond. */
  readonly statusOf: (member: string) => MemberStatus | null;
}

/** The observed state before any member was polled. With it, no change starts and all existing members are kept. */
export const NOBODY_ASKED: RosterFacts = {
  running: [],
  going: [],
  hindrance: '',
  statusOf: () => null,
};

export function rosterFor(
  { name, spec }: ClusterDefinition,
  files: ClusterFiles,
  { running, statusOf, going, hindrance }: RosterFacts,
): Roster {
  const known = new Set(running.map((member) => member.name));
  const found = existingMembers(files, name).filter((member) => !known.has(member.name));
  const existing = [...running, ...found];
  const records = readShardRecords(files, spec.storage.adoptClusterId);
  const { shards, refusal } = decideShards(spec.numShards, {
    records,
    members: existing.map((member) => ({ ...member, status: statusOf(member.name) })),
    going,
    hindrance,
  });
  const counts = memberCounts(spec);
  const wanted = shards.flatMap((shard) => shardMembers(name, shard.name, counts));
  return {
    shards,
    refusal,
    members: withLeaving(wanted, existing),
    formed: new Set(records.formed.map(({ shard }) => shard)),
  };
}
