/**
 * Computes the condition `QuorumHealthy`. A voter counts only if it is connected to its shard: a response to the
 * operator does not show that the members can reach each other. Pure.
 */
import type { ConditionValue } from '#api/schema/blocks.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { leaderAmong } from '#control/topology/membership.ts';
import type { ShardView } from '#control/topology/shard.ts';
import type { ClusterFacts, ClusterIntent } from './facts.ts';
import { findNamed } from './find-named.ts';

const type = 'QuorumHealthy';
/** Voters that have no leader for longer than this are reported as disconnected. An election takes about a second. */
const ELECTION_MS = 15_000;

export function isBootstrapped({ previous }: ClusterFacts, shard: ShardView): boolean {
  const { step } = shard.formation;
  // Only a member can show whether a shard without a record is new.
  if (step === 'wait' && shard.members.every(({ status }) => status === null))
    return findNamed(previous?.shards, shard.name)?.bootstrapped === true;
  const isRebuilt =
    step === 'record' && shard.members.some(({ status }) => status?.formed === true);
  return step === 'formed' || step === 'bootstrap' || isRebuilt || dataLoss(shard) !== null;
}

/** Returns the message for a formed shard that has lost all its disks; null for any other shard. */
function dataLoss({ formation }: ShardView): string | null {
  const isLost = formation.step === 'blocked' && formation.reason === 'DataLost';
  return isLost ? formation.message : null;
}

/** Returns true if members respond, but none has opened its log and so knows the voters. */
export function isOpening(shard: ShardView): boolean {
  const statuses = shard.present.flatMap(({ status }) => status ?? []);
  if (shard.voters.length > 0 || dataLoss(shard) !== null) return false;
  return statuses.length > 0 && !statuses.some(({ damage }) => damage);
}

/** Returns the names of a formed shard's voters that are unreachable, damaged or replaced by an empty disk. */
function missingVoters({ present, voters }: ShardView): readonly string[] {
  return present
    .filter(
      ({ status }) =>
        status === null || Boolean(status.damage) || !voters.includes(status.memberId),
    )
    .map(({ name }) => name);
}

/** Returns the names of the voters that respond to the operator but have no contact with a leader. */
function disconnectedVoters(shard: ShardView): readonly string[] {
  const missing = missingVoters(shard);
  return shard.present
    .filter(({ name, status }) => !missing.includes(name) && status?.quorum !== true)
    .map(({ name }) => name);
}

/** During a replacement, a member's old and new memberIds both count as voters. */
function isMajority({ present, voters }: ShardView, count: number): boolean {
  return count > Math.max(present.length, voters.length) / 2;
}

/** Returns true if enough voters exist to elect a leader, whether or not they can reach each other. */
export function hasMajority(shard: ShardView): boolean {
  if (shard.primary?.status.quorum === true) return true;
  return isMajority(shard, shard.present.length - missingVoters(shard).length);
}

/** The operator may be unable to reach a leader that its followers reach. */
function hasLeader(shard: ShardView): boolean {
  if (leaderAmong(shard.members) !== null) return true;
  return shard.present.some(({ status }) => status?.quorum === true);
}

/**
 * Returns true if the shard seems to work although the operator cannot reach its primary. A member that does not
 * respond counts if its pod is ready. Probes fail late, so if any member responds, one must confirm that it has a leader.
 */
export function isHidden({ isProbedReady }: ClusterFacts, shard: ShardView): boolean {
  if (leaderAmong(shard.members) !== null) return false;
  const silent = shard.present.filter(({ status }) => status === null);
  const ready = silent.filter(({ name }) => isProbedReady?.(name) === true);
  if (silent.length === shard.present.length) return isMajority(shard, ready.length);
  const connected = shard.present.filter(({ status }) => status?.quorum === true);
  return (
    connected.length > 0 &&
    ready.some(({ kind }) => kind === 'data') &&
    isMajority(shard, ready.length + connected.length)
  );
}

/** @param now RFC 3339 */
export function quorum(facts: ClusterFacts, now: string): ClusterIntent {
  const { settled } = facts;
  if (facts.spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const emptied = facts.shards.flatMap((shard) => dataLoss(shard) ?? []);
  if (emptied.length > 0) {
    return { type, status: 'False', reason: 'DataLost', message: truncatedList(emptied, '; ') };
  }
  const before = facts.previous?.conditions.find((one) => one.type === type);
  const isStarting = before?.reason === 'Creating' && settled.some(isOpening);
  if (isStarting || !settled.every((shard) => isBootstrapped(facts, shard))) {
    return { type, status: 'Unknown', reason: 'Creating', message: 'the cluster is being formed' };
  }
  const hidden = settled.filter((shard) => !hasMajority(shard) && isHidden(facts, shard));
  const visible = settled.filter((shard) => !hidden.includes(shard));
  const lost = visible.filter((shard) => !hasMajority(shard));
  if (lost.length > 0) {
    return { type, status: 'False', reason: 'MajorityLost', message: facts.describeLoss(lost) };
  }
  const leaderless = visible.filter((shard) => !hasLeader(shard));
  if (leaderless.length > 0) return withoutLeader(facts, leaderless, before, now);
  if (hidden.length > 0) {
    const message = `the operator cannot reach a majority of shard ${namesOf(hidden)}, although its pods are ready`;
    return { type, status: 'Unknown', reason: 'MembersUnknown', message };
  }
  const missing = settled.flatMap(missingVoters);
  const disconnected = settled.flatMap(disconnectedVoters);
  const faults = [
    ...(missing.length === 0 ? [] : [`unavailable voters: ${truncatedList(missing)}`]),
    ...(disconnected.length === 0
      ? []
      : [`voters without contact to their leader: ${truncatedList(disconnected)}`]),
  ];
  return faults.length > 0
    ? { type, status: 'True', reason: 'VoterMissing', message: faults.join('; ') }
    : { type, status: 'True', reason: 'AllVotersHealthy', message: 'all voters are reachable' };
}

function withoutLeader(
  facts: ClusterFacts,
  shards: readonly ShardView[],
  before: ConditionValue | undefined,
  now: string,
): ClusterIntent {
  // The condition is also `Unknown` while shards are formed, so its transition time can be older than the election.
  const times = [before?.lastTransitionTime, ...shards.map(({ record }) => record?.createdAt)];
  const sinceMs = Math.max(...times.map((time) => Date.parse(time ?? now)));
  const isOverdue = before?.reason === 'Electing' && Date.parse(now) - sinceMs >= ELECTION_MS;
  if (!isOverdue && before?.reason !== 'VotersDisconnected') {
    const message = `shard ${namesOf(shards)} is electing a leader`;
    return { type, status: 'Unknown', reason: 'Electing', message };
  }
  const message =
    `the voters of shard ${namesOf(shards)} respond to the operator but elect no leader: ` +
    `check that they can reach each other on ${facts.peerPorts}`;
  return { type, status: 'False', reason: 'VotersDisconnected', message };
}

function namesOf(shards: readonly ShardView[]): string {
  return truncatedList(shards.map(({ name }) => name));
}
