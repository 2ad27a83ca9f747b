/**
 * Detects a cluster with members of a version before the baseline, which the operator must leave untouched. Such a
 * member cannot form a shard with a current one, so a rollout would cost the shard its majority. A member without data
 * does not count: it only appears unreachable, so that a mistaken `image` can be corrected. Pure.
 */
import type { ClusterIntent } from '#control/status/facts.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

const REASON = 'VersionUnsupported';

/** Returns the conditions of such a cluster, or null for any other cluster. */
export function unsupportedVersion({
  members,
  previous,
}: Observed): readonly ClusterIntent[] | null {
  const all = [...members.values()];
  const tooOld = all.find(({ isTooOld }) => isTooOld === true);
  // A member that does not respond may still be the one that was too old.
  const earlier = all.some(({ status }) => status === null)
    ? previous?.conditions.find(({ reason }) => reason === REASON)
    : undefined;
  const message = tooOld?.error ?? earlier?.message;
  if (message === undefined) return null;
  return [
    { type: 'Accepted', status: 'False', reason: REASON, message },
    { type: 'Stalled', status: 'True', reason: REASON, message },
    { type: 'Ready', status: 'Unknown', reason: 'MembersUnknown', message },
  ];
}
