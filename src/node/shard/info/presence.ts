/**
 * Decides which members INFO, ROLE, WAIT and CLUSTER count. Clients such as Redisson read the number of replicas and
 * then wait for that many acknowledgments, so a replica that cannot acknowledge a write must not be counted.
 */
import type { MemberDescriptor } from '#protocol/slots/descriptor.ts';
import { type LinksDown, OFFLINE_TIMEOUTS } from '#node/cluster/links-down.ts';
import type { FollowerProgress } from '#node/raft/raft.ts';
import type { MemberOptions } from '#node/shard/options.ts';

type PresenceOptions = Pick<MemberOptions, 'identity' | 'linksDown' | 'raft'>;

/** Returns true for a data member that is reachable and receives this primary's log. */
export function isConnectedReplica(
  { id, match, offeredIndex, lastContactMs }: FollowerProgress,
  { identity, linksDown, raft }: PresenceOptions,
  nowMs: number,
): boolean {
  // `match` is 0 for a follower that has not replied in this term or has lost its log.
  if (identity.logMembers.has(id) || match === 0 || offeredIndex !== 0) return false;
  if (linksDown?.().has(id) === true) return false;
  return nowMs - lastContactMs <= raft.electionTimeoutMs * OFFLINE_TIMEOUTS;
}

/**
 * Returns true unless the member's primary reports it as offline, or this member has had no link to it for longer than
 * a failover takes. The second case covers a shard that has no primary to update its descriptor.
 */
export function isOnline(
  { memberId, state }: MemberDescriptor,
  { linksDown, raft }: PresenceOptions,
  nowMs: number,
): boolean {
  const downMs = nowMs - (linksDown?.().get(memberId) ?? nowMs);
  return state === 'online' && downMs <= raft.electionTimeoutMs * OFFLINE_TIMEOUTS;
}

/**
 * Detects that a follower may count as connected again. If its log is complete, it sends only heartbeat replies, but a
 * blocked WAIT must still be checked again.
 */
export class ReturnWatch {
  readonly #options: PresenceOptions;
  /** By memberId: the time of the last heartbeat reply, and the links that were down then. */
  readonly #last = new Map<string, { atMs: number; linksDown: LinksDown | undefined }>();

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  /** Records a heartbeat reply. Returns true if it follows a silence or a change of the links. */
  heartbeatAnswered(memberId: string, nowMs: number): boolean {
    const linksDown = this.#options.linksDown?.();
    const last = this.#last.get(memberId);
    if (last === undefined) {
      this.#last.set(memberId, { atMs: nowMs, linksDown });
      return true;
    }
    const wasSilent = nowMs - last.atMs > this.#options.raft.electionTimeoutMs;
    const hasReturned = wasSilent || linksDown !== last.linksDown;
    last.atMs = nowMs;
    last.linksDown = linksDown;
    return hasReturned;
  }
}
