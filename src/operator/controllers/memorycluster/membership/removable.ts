/** Checks whether a shard keeps a healthy majority without a given member. Pure. */
import { isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { Member } from '#control/topology/members.ts';

/** Returns true if the other healthy voters of the shard are a majority. They then also have every committed entry. */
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
