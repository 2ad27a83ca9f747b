/**
 * Implements leader election (Raft dissertation §3.4, §3.6.1). A pre-vote phase (§9.6) ensures that a member that
 * cannot win does not raise any member's term.
 *
 * A member promises not to vote for one election timeout after it acknowledges a leader or starts, and it ignores
 * pre-vote and vote requests during that time. Leases depend on this promise (rule R6 in ./SPEC.md), and it also keeps
 * removed members from disrupting the group (§4.2.3). The promise is checked before the member votes for itself too,
 * because its heartbeat thread may have acknowledged a leader without the Raft core knowing yet. Only the election of a
 * leadership transfer bypasses the promise, because the leader has given up its lease.
 */
import type { Core } from './core.ts';
import { becomeLeader } from './leader/leader.ts';
import { majorityOf } from './leader/quorum.ts';
import type { PreVote, PreVoteReply, Vote, VoteReply } from './message.ts';

/** The fraction of the election timeout by which another voter's promise may end later than this member's. */
const PROMISE_SKEW = 0.05;

/**
 * Starts a pre-vote as soon as the promises have ended, if no other voter would compete. The random part of the timeout
 * only prevents split votes. The regular timeout stays as a second attempt.
 */
export function startPreVoteIfUnopposed(core: Core): void {
  const { electionDeadlineMs, options, id, leaderId } = core;
  if (core.role !== 'follower' || leaderId === '' || core.standDelayMs > 0) return;
  if (core.nowMs < core.promisedUntilMs + options.electionTimeoutMs * PROMISE_SKEW) return;
  const hasRival = core.memberships.current.voters.some(
    (voter) => voter !== id && voter !== leaderId && !options.deferrable?.has(voter),
  );
  if (hasRival) return;
  startPreVote(core);
  core.electionDeadlineMs = electionDeadlineMs;
}

/** Handles an election timeout by starting a pre-vote. */
export function startPreVote(core: Core): void {
  core.restartElectionTimer();
  if (!core.isVoter || !core.mayCampaign || core.isPromised(core.term + 1)) return;
  core.follow(core.term, '');
  core.role = 'pre-candidate';
  core.granted.add(core.id);
  if (hasMajority(core)) {
    campaign(core, false);
    return;
  }
  for (const voter of core.memberships.current.voters) {
    if (voter === core.id) continue;
    core.durability.send({
      type: 'pre-vote',
      from: core.id,
      to: voter,
      term: core.term + 1,
      lastIndex: core.log.lastIndex,
      lastTerm: core.log.lastTerm,
    });
  }
}

/** Becomes a candidate in the next term. The own vote counts, and requests are sent, only once they are durable. */
export function campaign(core: Core, leadershipTransfer: boolean): void {
  if (!leadershipTransfer && core.isPromised(core.term + 1)) {
    core.follow(core.term, core.leaderId);
    return;
  }
  core.follow(core.term + 1, '');
  core.role = 'candidate';
  core.restartElectionTimer();
  core.voteFor(core.id);
  const { id: from, term, log, durability } = core;
  const { lastIndex, lastTerm } = log;
  durability.sendWhenPersisted({ type: 'vote-reply', from, to: from, term, granted: true });
  for (const to of core.memberships.current.voters) {
    if (to === from) continue;
    durability.sendWhenPersisted({
      type: 'vote',
      from,
      to,
      term,
      lastIndex,
      lastTerm,
      leadershipTransfer,
    });
  }
}

/** Handles a pre-vote request. */
export function onPreVote(core: Core, message: PreVote): void {
  if (message.term > core.term && core.isPromised(message.term)) return;
  const granted =
    message.term > core.term && core.log.isUpToDate(message.lastIndex, message.lastTerm);
  const reply: PreVoteReply = {
    type: 'pre-vote-reply',
    from: core.id,
    to: message.from,
    term: granted ? message.term : core.term,
    granted,
  };
  if (granted) core.durability.sendWhenPersisted(reply);
  else core.durability.send(reply);
}

/** Handles a pre-vote reply. */
export function onPreVoteReply(core: Core, message: PreVoteReply): void {
  if (!message.granted || core.role !== 'pre-candidate' || message.term !== core.term + 1) return;
  core.granted.add(message.from);
  if (hasMajority(core)) campaign(core, false);
}

/** Handles a vote request. */
export function onVote(core: Core, message: Vote): void {
  if (!message.leadershipTransfer && message.term >= core.term && core.isPromised(message.term))
    return;
  if (message.term > core.term) core.follow(message.term, '');
  const free = core.vote === message.from || (core.vote === '' && core.leaderId === '');
  const granted =
    message.term === core.term && free && core.log.isUpToDate(message.lastIndex, message.lastTerm);
  const reply: VoteReply = {
    type: 'vote-reply',
    from: core.id,
    to: message.from,
    term: core.term,
    granted,
  };
  if (granted) {
    core.voteFor(message.from);
    core.restartElectionTimer();
    core.durability.sendWhenPersisted(reply);
  } else {
    core.durability.send(reply);
  }
}

/** Handles a vote reply of the current term, including this member's own vote once it is durable. */
export function onVoteReply(core: Core, message: VoteReply): void {
  if (!message.granted || core.role !== 'candidate') return;
  core.granted.add(message.from);
  if (hasMajority(core)) becomeLeader(core);
}

function hasMajority(core: Core): boolean {
  const { voters } = core.memberships.current;
  let count = 0;
  for (const voter of voters) if (core.granted.has(voter)) count++;
  return count >= majorityOf(voters.length);
}
