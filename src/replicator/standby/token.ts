/** Completes the switchover token in the positions of a demoted cluster, whose streams then log it. */
import type { StandbyTarget } from './ports.ts';
import type { ArchivePosition } from './position.ts';

/** All shards must be demoted. The successor cannot be promoted before every shard has logged the digest. */
export async function withTokenDigest(
  positions: readonly ArchivePosition[],
  target: StandbyTarget,
): Promise<readonly ArchivePosition[]> {
  if (isTokenPublished(positions)) return positions;
  const logged = positions.flatMap(({ awaited }) => awaited?.digest ?? []).at(0);
  const digest = logged ?? (await target.digest());
  return positions.map((one) => ({ ...one, awaited: one.awaited && { ...one.awaited, digest } }));
}

function isTokenPublished(positions: readonly ArchivePosition[]): boolean {
  return positions.every(({ awaited }) => awaited?.digest !== null);
}
