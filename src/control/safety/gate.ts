/**
 * Decides whether a step that can destroy data or stop a voter is safe. Planners choose the steps, and this gate only
 * refuses them. It requires proof from the members: a missing object or answer proves nothing. Pure.
 */
import { truncatedList } from '#api/truncated-list.ts';
import { unreachable } from '#base/invariant.ts';
import { SLOT_COUNT, parseSlotRange } from '#base/slot.ts';
import { countSlots } from '#control/topology/assignment/balance.ts';
import type { Member } from '#control/topology/members.ts';
import { leaderAmong, memberTransitions } from '#control/topology/membership.ts';
import { primaryOf, reportsEmptyVolume } from '#control/topology/shard.ts';
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';

export interface MemberEvidence extends Member {
  /** Null if the member does not respond. */
  readonly status: MemberStatus | null;
  /**
   * `none`: it never had a volume, or has left its empty ones. `retired`: it will leave its volume. `deleting`: the
   * volume is destroyed when the member stops.
   */
  readonly volume: 'none' | 'present' | 'retired' | 'deleting';
  /** The member has never reported data on its volume, as far as the platform has recorded. */
  readonly wasEmpty?: boolean;
  /** As the platform reports it. `stopped` includes a process that is being stopped. */
  readonly process: 'stopped' | 'running' | 'ready';
  /** The IDs of the keys that its files need and that its key file lacks. */
  readonly missingKeys: readonly string[];
  /** A Secret without which its next process cannot start on any volume, if that is missing or invalid. */
  readonly missingSecret?: string | undefined;
}

export interface Evidence {
  /** The ID of the existing data; '' if there is none. */
  readonly clusterId: string;
  readonly isProtected: boolean;
  /** All desired and existing members, by shard. */
  readonly shards: ReadonlyMap<string, readonly MemberEvidence[]>;
  /** The records of the shards that are not removed. */
  readonly records: ReadonlyMap<string, BootstrapRecord>;
  readonly retired: { has(shard: string): boolean };
}

export interface MemberStep {
  /**
   * `replace-volume` gives up the member's current data, and `delete-volume` destroys a volume that it has left.
   * `suspend` stops the member together with all others.
   */
  readonly step:
    | 'promote'
    | 'remove-member'
    | 'replace-volume'
    | 'delete-volume'
    | 'restart'
    | 'suspend';
  readonly member: Pick<Member, 'name' | 'shard'>;
}

export type Step =
  | MemberStep
  | { readonly step: 'remove-shard'; readonly shard: string }
  | { readonly step: 'form-shard'; readonly record: BootstrapRecord }
  | { readonly step: 'replace-ca'; readonly clusterId: string };

/** Returns why the step must not happen now, or ''. */
export function whyUnsafe(step: Step, evidence: Evidence): string {
  switch (step.step) {
    case 'remove-shard':
      return whyShardIsNeeded(step.shard, evidence);
    case 'form-shard':
      return whyNotFormed(step.record, evidence);
    case 'replace-ca':
      return ['', step.clusterId].includes(evidence.clusterId)
        ? ''
        : `the CA is not replaced, because the data belongs to the cluster ${evidence.clusterId}`;
    default:
      return whyUnsafeForMember(step, evidence);
  }
}

function whyUnsafeForMember(
  { step, member: { name, shard } }: MemberStep,
  evidence: Evidence,
): string {
  const members = evidence.shards.get(shard) ?? [];
  const member = members.find((one) => one.name === name);
  if (step === 'delete-volume') {
    if (evidence.isProtected) return `the volume of ${name} has deletion protection`;
    if (member === undefined || whyMemberIsNeeded(member, evidence) === '') return '';
    return whyMajorityNeeds(member, members);
  }
  if (member === undefined) return `the state of ${name} is unknown`;
  const startsAgain = step === 'restart' || step === 'replace-volume';
  if (startsAgain && member.missingSecret !== undefined && member.process !== 'stopped')
    return `${name} cannot start without Secret ${member.missingSecret}`;
  switch (step) {
    case 'promote':
      return member.volume === 'present' && member.process !== 'stopped'
        ? ''
        : `${name} does not become a voter on a volume that it is about to leave`;
    case 'remove-member':
      return whyMemberIsNeeded(member, evidence);
    case 'replace-volume':
      return isUnused(member, evidence) || isDiscardedUnused(member, evidence)
        ? ''
        : whyMajorityNeeds(member, members);
    case 'restart':
      return (
        whyCannotStartAgain(member) ||
        (mayVote(member, members) ? whyMajorityNeeds(member, members) : '')
      );
    case 'suspend':
      return whyCannotStartAgain(member);
    default:
      return unreachable(step);
  }
}

/** A process that has stopped has already lost the keys in its memory. */
function whyCannotStartAgain({ name, volume, process, missingKeys }: MemberEvidence): string {
  if (volume === 'deleting') return `the claim of ${name} is being deleted`;
  if (process === 'stopped' || missingKeys.length === 0) return '';
  return `${name} needs the missing encryption key ${truncatedList(missingKeys)}`;
}

/**
 * The control plane may be unable to reach a member that its shard still reaches. A member votes before it is ready,
 * so a shard that has a quorum may depend on any running process.
 */
function mayVote({ status, process }: MemberEvidence, members: readonly MemberEvidence[]): boolean {
  if (status !== null) return status.quorum && status.voters.includes(status.memberId);
  const hasQuorum = members.some((one) => one.status?.quorum === true);
  return process === 'ready' || (process === 'running' && hasQuorum);
}

function whyMajorityNeeds(member: MemberEvidence, members: readonly MemberEvidence[]): string {
  const connected = members.flatMap(({ name, status, process }) =>
    name !== member.name && process !== 'stopped' && status?.quorum === true ? [status] : [],
  );
  const [newest] = connected.toSorted((one, other) => other.configIndex - one.configIndex);
  const voters = (leaderAmong(members)?.status ?? newest)?.voters ?? [];
  const others = connected.filter(({ memberId }) => voters.includes(memberId));
  return others.length > voters.length / 2
    ? ''
    : `shard ${member.shard} has no healthy majority without ${member.name}`;
}

function whyMemberIsNeeded(member: MemberEvidence, evidence: Evidence): string {
  const { name, shard } = member;
  const members = evidence.shards.get(shard) ?? [];
  const record = evidence.records.get(shard);
  if (record === undefined)
    return isUnused(member, evidence) ? '' : whyShardIsNeeded(shard, evidence);
  const seats = members.map((one) => ({ ...one, leaving: one === member }));
  return memberTransitions(record, seats).departed.includes(name)
    ? ''
    : `${name} may still be a member of shard ${shard}`;
}

/** An empty volume is needed if a record names its member as a first voter. That record may be lost. */
function isUnused(member: MemberEvidence, { shards, records }: Evidence): boolean {
  const members = shards.get(member.shard) ?? [];
  return (
    isEmpty(member) &&
    !records.has(member.shard) &&
    !members.some(({ status }) => status?.formed === true)
  );
}

/**
 * A member that cannot start never reports its empty volume, and a claim that is being deleted cannot get another pod.
 * The recorded reports suffice in this case, because the administrator has asked for the deletion.
 */
function isDiscardedUnused(
  { shard, volume, process }: MemberEvidence,
  { shards, records }: Evidence,
): boolean {
  return (
    volume === 'deleting' &&
    process === 'stopped' &&
    !records.has(shard) &&
    (shards.get(shard) ?? []).every(
      (one) => isEmpty(one) || (one.status === null && one.wasEmpty === true),
    )
  );
}

function isEmpty({ status, volume }: MemberEvidence): boolean {
  return status === null ? volume === 'none' : reportsEmptyVolume(status);
}

/** The primaries answer at different moments, so their slots add up only while none of them migrates. */
function whyShardIsNeeded(shard: string, { shards }: Evidence): string {
  const others = [...shards].flatMap(([name, members]) =>
    name === shard ? [] : (primaryOf(members)?.status ?? []),
  );
  const isMigrating = others.some(
    ({ moves }) => (moves?.slotsToGo ?? 0) > 0 || Boolean(moves?.moving),
  );
  const owned = countSlots(others.flatMap(({ slots }) => slots.map(parseSlotRange)));
  return owned === SLOT_COUNT && !isMigrating
    ? ''
    : `shard ${shard} is kept until the other shards own all slots`;
}

function whyNotFormed(record: BootstrapRecord, { shards, records, retired }: Evidence): string {
  const own = shards.get(record.shard) ?? [];
  const reported = own.map(({ status }) => status?.record);
  if (
    reported.some(
      (one) => one?.clusterId === record.clusterId && one.createdAt === record.createdAt,
    )
  )
    return '';
  const until = `shard ${record.shard} is not formed until`;
  const moving = own.find(
    ({ name, volume }) =>
      ['retired', 'deleting'].includes(volume) && record.voters.some((one) => one.name === name),
  );
  if (moving !== undefined) return `${until} ${moving.name} has its new volume`;
  for (const [shard, members] of shards) {
    if (shard !== record.shard && record.slots.length === 0) continue;
    const isUnstarted = members.every(({ status }) => reportsEmptyVolume(status));
    const slots = isUnstarted
      ? records.get(shard)?.slots
      : primaryOf(members)?.status.slots.map(parseSlotRange);
    if (
      slots?.some(([first, last]) =>
        record.slots.some(([from, to]) => first <= to && from <= last),
      ) === true
    )
      return `shard ${record.shard} is not formed, because shard ${shard} owns its slots`;
    if (records.has(shard) && slots === undefined)
      return `${until} shard ${shard} reports its slots`;
    const used =
      records.has(shard) || retired.has(shard) ? undefined : members.find((one) => !isEmpty(one));
    if (used !== undefined) return `${until} ${used.name} reports an empty volume`;
  }
  return '';
}
