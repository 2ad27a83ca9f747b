/** Performs the steps of a rolling restart. Each step requires that all members are ready. */
import type { LocalCluster } from '#local/cluster.ts';

/** Restarts one of the `pending` members, and returns the others. Primaries restart last, after a switchover. */
export async function restartNext(
  cluster: LocalCluster,
  pending: readonly string[],
): Promise<readonly string[]> {
  const primaries = new Set(cluster.observation?.shards.map(({ primary }) => primary?.name));
  const members = cluster.members();
  const left = members.filter(({ name }) => pending.includes(name));
  const next = left.find(({ name }) => !primaries.has(name)) ?? left.at(0);
  if (next === undefined) return [];
  const data = members.filter(({ shard, kind }) => shard === next.shard && kind === 'data');
  if (primaries.has(next.name) && data.length > 1) await cluster.switchover(next.shard);
  await cluster.restart(next.name);
  return left.filter((member) => member !== next).map(({ name }) => name);
}
