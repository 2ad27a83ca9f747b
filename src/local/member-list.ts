/** Lists the shards and members of a local cluster: those that its manifest requests, and those that exist. */
import type { Evidence, MemberEvidence } from '#control/safety/gate.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { type Member, memberCounts, shardMembers, withLeaving } from '#control/topology/members.ts';
import {
  decideShards,
  type ObservedShape,
  type ShardsDecision,
} from '#control/topology/shard-count.ts';
import type { SeenMember } from '#control/topology/shard.ts';
import type { ClusterDefinition } from './definition.ts';
import type { ClusterFiles } from './files.ts';
import { existingMembers, readShardRecords, wasFormed } from './records.ts';

export interface MemberList extends ShardsDecision {
  /** Includes members that are being removed. */
  readonly members: readonly Member[];
}

export interface ObservedMembers extends Pick<ObservedShape, 'going' | 'blocker'> {
  /** The running members. */
  readonly running: readonly Member[];
  /** Returns null if the member does not respond. */
  readonly statusOf: (member: string) => MemberStatus | null;
}

/** The observed state before any member was polled. With it, no change starts and all existing members are kept. */
export const NOTHING_OBSERVED: ObservedMembers = {
  running: [],
  going: [],
  blocker: '',
  statusOf: () => null,
};

export function memberListFor(
  { name, spec }: ClusterDefinition,
  files: ClusterFiles,
  { running, statusOf, going, blocker }: ObservedMembers,
): MemberList {
  const known = new Set(running.map((member) => member.name));
  const found = existingMembers(files, name).filter((member) => !known.has(member.name));
  const existing = [...running, ...found];
  const records = readShardRecords(files);
  const { shards, refusal } = decideShards(spec.numShards, {
    records,
    members: existing.map((member) => ({ ...member, status: statusOf(member.name) })),
    going,
    blocker,
  });
  const counts = memberCounts(spec);
  const wanted = shards.flatMap((shard) => shardMembers(name, shard.name, counts));
  return {
    shards,
    refusal,
    members: withLeaving(wanted, existing),
  };
}

/**
 * Returns the members as the safety gate sees them. Local mode deletes no member's data, and checks the keys itself
 * before it restarts members.
 */
export function evidenceOf(
  files: ClusterFiles,
  clusterId: string,
  seen: readonly SeenMember[],
): Evidence {
  const { formed, retired } = readShardRecords(files);
  const members = seen.map(
    (member): MemberEvidence => ({
      ...member,
      volume: wasFormed(files, member.name) ? 'present' : 'none',
      process: member.status === null ? 'stopped' : 'running',
      missingKeys: [],
    }),
  );
  return {
    clusterId,
    isProtected: true,
    shards: Map.groupBy(members, ({ shard }) => shard),
    records: new Map(formed.map((record) => [record.shard, record])),
    retired: new Set(retired.map(({ shard }) => shard)),
  };
}
