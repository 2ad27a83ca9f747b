/** Who belongs to a local cluster: the shards and members that its manifest asks for, and those that are there. */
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
  /** Also those that are to leave. */
  readonly members: readonly Member[];
  /** Shards that have been formed and are not gone. */
  readonly formed: ReadonlySet<string>;
}

export interface RosterFacts extends Pick<ShapeFacts, 'going' | 'hindrance'> {
  /** Members that run. */
  readonly running: readonly Member[];
  /** null: it does not answer. */
  readonly statusOf: (member: string) => MemberStatus | null;
}

/** Before anybody has been asked: then nothing begins to change, and all that are there are needed. */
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
