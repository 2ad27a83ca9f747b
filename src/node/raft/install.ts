/**
 * Installs a snapshot on a follower that needs entries that the leader has compacted (Raft dissertation §5.3). The
 * leader sends only the snapshot's metadata (an offer), and the code outside the Raft core fetches the file. The
 * follower then discards its log, unless it has the snapshot's last entry by then, and continues after the snapshot.
 *
 * Invariants: an offered snapshot covers only committed entries. A snapshot is fetched only after the term of the offer
 * is durable. This ensures that the member never again follows a leader of an earlier term, which may lack the entries
 * that the snapshot covers (rule R13 in ./SPEC.md).
 */
import { invariant } from '#base/invariant.ts';
import type { Core } from './core.ts';
import { accept, sendHeartbeatReply, followLeader } from './follower.ts';
import type { Offer } from './message.ts';
import type { SnapshotMeta, SnapshotOffer } from './snapshot.ts';

/** Handles a snapshot offer of the current term. */
export function onOffer(core: Core, message: Offer): void {
  followLeader(core, message.from);
  const { from, meta, sentMs } = message;
  if (core.log.matches(meta.index, meta.term)) {
    core.log.commitTo(meta.index);
    accept(core, from, meta.index, sentMs);
    return;
  }
  invariant(
    meta.index > core.log.commitIndex,
    'an offered snapshot must not conflict with a committed entry',
  );
  core.fetch = { ...meta, from };
  core.pendingOffer = { leader: from, term: core.term, sentMs };
  sendHeartbeatReply(core, from, sentMs);
}

/** Returns the snapshot to fetch, once for each offer, after the term is durable. */
export function takeFetch(core: Core): SnapshotOffer | null {
  const { fetch } = core;
  if (fetch === null || !core.durability.hardStateDurable) return null;
  core.fetch = null;
  return fetch;
}

/**
 * Installs an offered snapshot that is now durable on this member. The log restarts after it, unless the log already
 * has its last entry. In both cases the snapshot, not the log, brings the state machine to `meta.index`. Returns false
 * if the snapshot is no longer needed, because this member has committed that far or is the leader.
 */
export function install(core: Core, meta: SnapshotMeta): boolean {
  const { log, pendingOffer } = core;
  if (core.role === 'leader' || meta.index <= log.commitIndex) return false;
  invariant(
    core.term >= meta.term,
    'an installed snapshot must not have a higher term than this member',
  );
  if (log.matches(meta.index, meta.term)) log.coverTo(meta.index);
  else core.restart(meta);
  core.applied(meta.index);
  core.snapshot = meta;
  core.fetch = null;
  // A leader of a later term discovers this member's position by probing.
  const asked = pendingOffer !== null && pendingOffer.term === core.term;
  if (asked) accept(core, pendingOffer.leader, meta.index, pendingOffer.sentMs);
  core.pendingOffer = null;
  return true;
}
