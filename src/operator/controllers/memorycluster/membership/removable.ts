/** Whom a shard can do without. Pure. */
import type { Member } from '#operator/topology/members.ts';
import { isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';

/** Are the other healthy voters of its shard a majority? Then they have all that was committed, too. */
export function canSpare({ shards, observed }: ClusterView, member: Member): boolean {
  const { members = [], voters = [] } = shards.find(({ name }) => name === member.shard) ?? {};
  const others = members.filter(
    ({ name, status }) =>
      name !== member.name &&
      status?.quorum === true &&
      voters.includes(status.memberId) &&
      isHealthy(observed.members.get(name)),
  );
  return others.length > voters.length / 2;
}
