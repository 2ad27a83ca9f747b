/** Decides whether a member's pod is ready. */
import type { AdminNode } from '#node/admin/member-admin.ts';

type NodeState = Pick<AdminNode, 'member' | 'memberId' | 'isStopping' | 'damage' | 'disk'>;

/**
 * Kubernetes uses readiness both to route Service traffic and to count pods for a disruption budget. A voter with a
 * full disk must not count, or a drain could evict a voter that the majority needs. A primary with a full disk stays
 * ready, so that clients can read and delete keys. That loses no write availability, because the shard accepts no
 * writes while the primary's disk is full.
 */
export function readinessOf(node: NodeState): { ready: boolean; reason: string } {
  const { member } = node;
  if (node.isStopping) return { ready: false, reason: 'stopping' };
  if (node.damage !== null) return { ready: false, reason: `damaged data: ${node.damage.code}` };
  if (member === null) return { ready: false, reason: 'belongs to no shard yet' };
  if (!member.raft.membership.voters.includes(node.memberId)) {
    return { ready: false, reason: 'not a voter' };
  }
  if (!node.disk.healthy && member.state !== 'primary') {
    return { ready: false, reason: 'the disk is full' };
  }
  if (!member.caughtUpOnce) return { ready: false, reason: 'catching up' };
  return { ready: true, reason: '' };
}
