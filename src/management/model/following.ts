/** Summarizes how a cluster follows another database, and which writes a promotion may lose. Times are in RFC 3339. */
import { type FollowPhase, type FollowStatus, NO_ROOM } from '#api/follow/status.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';

export type FollowView = FollowStatus &
  Required<Pick<FollowStatus, 'source' | 'findings' | 'streams'>>;

export const PHASE_DESCRIPTIONS: Readonly<Record<FollowPhase, string>> = {
  checking: 'running the preflight check',
  copying: 'copying the initial data',
  following: 'following, read-only',
  stopped: 'stopped, read-only',
  promoting: 'becoming writable',
  promoted: 'promoted, writable',
  demoting: 'becoming read-only',
  demoted: 'read-only, waiting for the promotion of its standby',
};

/** Returns null if the cluster has never followed. */
export function followView({
  status,
}: {
  readonly metadata: object;
  readonly status?: Partial<MemoryClusterStatus>;
}): FollowView | null {
  if (status?.follow === undefined) return null;
  const { source = 'its source', findings = [], streams = [] } = status.follow;
  const isPast = status.follow.phase === 'promoted';
  return { ...status.follow, source, findings: isPast ? findings.map(dated) : findings, streams };
}

/** The warning about a full shard stays as a record, although memory may have been added since. */
function dated(finding: FollowView['findings'][number]): FollowView['findings'][number] {
  if (finding.code !== NO_ROOM) return finding;
  return { ...finding, message: `${finding.message} (measured before the promotion)` };
}

/** Returns true from the preflight check or the demotion until the promotion is complete. */
export function isFollowing(follow: FollowStatus | null | undefined): boolean {
  return (follow?.phase ?? 'promoted') !== 'promoted';
}

/** Returns true if following has ended without proof that the cluster has all writes of the source. */
export function mayLackWrites({ promotion, stopReason }: FollowStatus): boolean {
  return promotion?.forced === true || stopReason !== undefined;
}

/** Returns sentences that describe the writes that the cluster may lack. */
export function describeLoss({ source, streams, stopReason }: FollowView): string[] {
  const oldest = streams.toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time)).at(0);
  const lines = [
    oldest === undefined
      ? `No position in ${source} is known, so any of its writes may be missing.`
      : `Writes to ${source} since ${oldest.time} may be missing.`,
  ];
  if (stopReason !== undefined) lines.push(`Following has stopped: ${stopReason.message}`);
  if (stopReason?.inconsistent === true)
    lines.push('The data is inconsistent: earlier writes may also be missing.');
  return lines;
}
