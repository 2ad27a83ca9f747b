/** Computes `status.shards` and the progress of resharding. Pure. */
import type { MemberStatus, MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import type { SeenMember, ShardView } from '#control/topology/shard.ts';
import type { ClusterFacts } from './facts.ts';
import { findNamed } from './find-named.ts';
import { isBootstrapped } from './quorum.ts';

export type ReshardingProgress = NonNullable<
  NonNullable<MemoryClusterStatus['pendingUpdates']>['resharding']
>;

/** @param platformFields returns the fields of a member that only the platform knows. */
export function shardStatus(
  facts: ClusterFacts,
  shard: ShardView,
  platformFields: (member: MemberStatus) => Partial<MemberStatus>,
): ShardStatus {
  const before = findNamed(facts.previous?.shards, shard.name);
  const term = shard.primary?.status.term ?? before?.term;
  const primary = shard.primary?.name ?? before?.primary;
  // While no member answers, keep the last known voters, so that their return is not reported as a new voter.
  const voters =
    shard.voters.length > 0
      ? shard.voters
      : (before?.members ?? []).filter(({ voter }) => voter).map(({ memberId }) => memberId);
  return {
    name: shard.name,
    slots: shard.primary?.status.slots ?? before?.slots ?? [],
    state: shardState(facts, shard),
    bootstrapped: isBootstrapped(facts, shard),
    // While there is no primary, keep the last known one, so that the next one is detected as a failover.
    ...(primary === undefined ? {} : { primary }),
    ...(term === undefined ? {} : { term }),
    members: shard.members.map((member) => {
      const { name, kind, status } = member;
      const was = before?.members.find((other) => other.name === name);
      const memberId = status?.memberId ?? was?.memberId;
      const reported: MemberStatus = {
        name,
        kind,
        ...(memberId === undefined ? {} : { memberId }),
        ...(status === null ? {} : { role: status.role }),
        voter: memberId !== undefined && voters.includes(memberId),
        state: memberState(facts, member, was),
      };
      return { ...reported, ...platformFields(reported) };
    }),
  };
}

function shardState(facts: ClusterFacts, shard: ShardView): ShardStatus['state'] {
  if (shard.leaving) return 'deleting';
  if (!isBootstrapped(facts, shard)) return 'creating';
  if (!shard.serves) return 'unavailable';
  return shard.present.every(({ name }) => facts.isHealthy(name)) ? 'available' : 'degraded';
}

function memberState(
  { isHealthy }: ClusterFacts,
  { name, leaving, status }: SeenMember,
  before: MemberStatus | undefined,
): MemberStatus['state'] {
  if (leaving === true) return 'deleting';
  if (isHealthy(name)) return 'available';
  // A voter with a full disk is still running. Its shard is degraded.
  if (status?.disk.healthy === false && before?.voter === true) return 'available';
  return status !== null || before === undefined || before.state === 'creating'
    ? 'creating'
    : 'unreachable';
}

/** Uses whole percentages, which avoid a status update for each slot. */
export function reshardingProgress(
  slotsToGo: number,
  previous: MemoryClusterStatus | undefined,
): ReshardingProgress {
  const slots = Math.max(previous?.pendingUpdates?.resharding?.slots ?? 0, slotsToGo);
  const part = slots === 0 ? 0 : (slots - slotsToGo) / slots;
  return { progressPercentage: Math.floor(part * 100), slots };
}
