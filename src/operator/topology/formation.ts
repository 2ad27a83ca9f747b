/**
 * How one shard is formed. Pure; the operator and local mode both go by it.
 *
 * Invariants: a record is made only when every expected member answered, holds what the shard begins with, and
 * no disk among them ever belonged to a shard, or when the disks that did are adopted and agree; where there is a
 * record no other is made, and nobody whom it does not name is bootstrapped, not even when every disk of the shard is
 * lost. Creating the record is what decides; everything before may be repeated.
 */
import { andMore } from '#api/truncated-list.ts';
import type { BootstrapRecord, MemberStatus } from '#admin-client/wire.ts';
import { leaderAmong } from './membership.ts';
import type { SeenMember, ShardFacts } from './shard.ts';

export type FormationStep =
  | { readonly step: 'wait'; readonly why: string }
  /** Nothing may be done without a person. */
  | {
      readonly step: 'blocked';
      readonly reason: 'ForeignVolume' | 'IdentityConflict' | 'DataLost';
      readonly message: string;
    }
  /** Make this the record, unless there is one by now. */
  | { readonly step: 'record'; readonly record: BootstrapRecord }
  /** Give these members the record. */
  | {
      readonly step: 'bootstrap';
      readonly members: readonly string[];
      readonly record: BootstrapRecord;
    }
  | { readonly step: 'formed' };

interface Answering extends SeenMember {
  readonly status: MemberStatus;
}

/** @param now RFC 3339, for the record */
export function nextFormationStep(facts: ShardFacts, now: string): FormationStep {
  return facts.record === undefined ? beforeRecord(facts, now) : withRecord(facts, facts.record);
}

/**
 * Whose disks are in the way, and the ways out.
 * @param what plural, with names
 * @param ids of the clusters that they belong to, '' for one that is not known
 */
export function describeForeign(
  what: string,
  ids: ReadonlySet<string>,
  removeDisks: string,
): string {
  const [id = ''] = ids;
  if (ids.size > 1 || id === '') {
    const whose = ids.size > 1 ? `different clusters (${[...ids].join(', ')})` : 'another cluster';
    return `the ${what} belong to ${whose}; nothing is formed over them: ${removeDisks} to begin empty`;
  }
  return (
    `the ${what} hold the data of the cluster ${id}: set storage.adoptClusterId to ${id} to go on with it, ` +
    `or ${removeDisks} to begin empty`
  );
}

function beforeRecord(facts: ShardFacts, now: string): FormationStep {
  const members: Answering[] = [];
  for (const member of facts.members) {
    const { status } = member;
    if (status === null) return { step: 'wait', why: `${member.name} does not answer yet` };
    members.push({ ...member, status });
  }
  if (facts.adoptClusterId !== '' && facts.adoptClusterId === facts.clusterId) {
    return adopt(facts, members);
  }
  if (facts.grants === null) {
    return { step: 'wait', why: 'who owns which slots is not known now' };
  }
  const formed = members.filter(({ status }) => status.formed || status.disk.everFormed);
  if (formed.length === 0) {
    const why = whyUnseeded(facts, members);
    return why === null
      ? { step: 'record', record: recordOf(facts, members, now) }
      : { step: 'wait', why };
  }
  const names = andMore(formed.map(({ name }) => name));
  const ids = new Set(formed.map(({ status }) => status.clusterId));
  return foreign(describeForeign(`volumes of ${names}`, ids, facts.remedies.removeDisks));
}

/** The digest of what all members of a shard hold for it to begin with; null when they do not. */
export function commonSeed(
  members: readonly { readonly status: Pick<MemberStatus, 'seed'> | null }[],
): string | null {
  const [first = null, ...others] = members.map(({ status }) => status?.seed?.digest ?? null);
  return others.every((digest) => digest === first) ? first : null;
}

/** A shard that begins with a backup is formed only by members that all hold it. */
function whyUnseeded({ seed }: ShardFacts, members: readonly Answering[]): string | null {
  if (seed === undefined) return null;
  if (seed === null) return 'what the shard begins with is not there yet';
  const ids = new Set(members.map(({ status }) => status.memberId));
  for (const { name, status } of members) {
    if (status.seed?.digest !== seed) return `${name} has not got what the shard begins with`;
    // it says who the first voters are, and would not take a record that names others
    const { voters } = status.seed;
    if (voters.length !== ids.size || !voters.every((id) => ids.has(id))) {
      return `what ${name} holds for the shard to begin with is for other members`;
    }
  }
  return null;
}

function foreign(message: string): FormationStep {
  return { step: 'blocked', reason: 'ForeignVolume', message };
}

/**
 * The record of a shard that was formed before is the one that its disks keep, to the letter: members derive more
 * from it than whom it names. It is given back when the shard leads itself again, since only then it is known which
 * settings were its last.
 */
function adopt(facts: ShardFacts, members: readonly Answering[]): FormationStep {
  const { shard, clusterId, slots } = facts;
  const disks = members.filter(({ status }) => status.formed);
  const [record] = disks.map(({ status }) => status.record ?? null);
  if (record === undefined) {
    return foreign(
      `no volume of shard ${shard} holds anything of the cluster ${clusterId}; without ` +
        'storage.adoptClusterId the shard begins empty',
    );
  }
  const mute = disks.find(({ status }) => (status.record ?? null) === null);
  if (record === null || mute !== undefined) {
    return foreign(`the image of ${mute?.name} is too old to adopt volumes`);
  }
  const other = disks.find(({ status }) => lifeOf(status.record) !== lifeOf(record));
  if (other !== undefined) {
    return foreign(`the volumes of ${disks[0].name} and ${other.name} are of different shards`);
  }
  const isItsOwn = record.clusterId === clusterId && record.shard === shard;
  // Where slots can move, those that it was formed with say nothing.
  const areItsOwn =
    facts.grants !== undefined || JSON.stringify(record.slots) === JSON.stringify([slots]);
  if (!isItsOwn || !areItsOwn) {
    const has = `shard ${record.shard} of ${record.clusterId} with the slots ${record.slots.join(', ')}`;
    return foreign(`the volumes of shard ${shard} are of ${has}, and not with ${slots.join('-')}`);
  }
  return leads(disks) ? { step: 'record', record } : awaitLeader(facts, disks);
}

/** What two shards never have in common. */
function lifeOf(record: BootstrapRecord | null | undefined): string {
  const ids = record?.voters.map(({ memberId }) => memberId);
  return JSON.stringify([record?.clusterId, record?.shard, record?.createdAt, record?.slots, ids]);
}

/** Somebody leads, and has applied all that its log says. */
function leads(disks: readonly Answering[]): boolean {
  const leader = leaderAmong(disks);
  const status = disks.find(({ name }) => name === leader?.name)?.status;
  if (status === undefined) return false;
  return status.role === 'primary' || status.appliedIndex === status.lastIndex;
}

function awaitLeader({ shard }: ShardFacts, disks: readonly Answering[]): FormationStep {
  const [newest] = disks
    .map(({ status }) => status)
    .toSorted((one, other) => other.configIndex - one.configIndex);
  const left = newest.voters.filter((id) => disks.some(({ status }) => status.memberId === id));
  // Before its log is open a member names no voters.
  if (newest.voters.length === 0 || left.length > newest.voters.length / 2) {
    return { step: 'wait', why: `shard ${shard} has no leader yet` };
  }
  const count = `${left.length} of ${newest.voters.length}`;
  return foreign(`shard ${shard} has only ${count} volumes of its voters, which is no majority`);
}

function withRecord(
  { shard, clusterId, members, remedies }: ShardFacts,
  record: BootstrapRecord,
): FormationStep {
  if (record.clusterId !== clusterId) {
    const message = `the record of shard ${shard} names the cluster ${record.clusterId}, which is not this one`;
    return { step: 'blocked', reason: 'IdentityConflict', message };
  }
  const unformed: string[] = [];
  let strangers = 0;
  for (const { name, status } of members) {
    if (status === null) continue;
    if (status.formed) {
      if (status.clusterId === clusterId) continue;
      const message = `the volume of ${name} belongs to the cluster ${status.clusterId}`;
      return { step: 'blocked', reason: 'IdentityConflict', message };
    }
    // An empty disk whom the record does not name is a new member: it joins by a membership change.
    const isNamed = record.voters.some(
      (voter) => voter.name === name && voter.memberId === status.memberId,
    );
    if (isNamed) unformed.push(name);
    else strangers++;
  }
  if (strangers === members.length) {
    const message =
      `every member of shard ${shard} has an empty disk: what the shard held is lost, unless its volumes can be ` +
      `brought back. Nothing is formed in its place. To begin it empty, ${remedies.beginEmpty}`;
    return { step: 'blocked', reason: 'DataLost', message };
  }
  return unformed.length > 0
    ? { step: 'bootstrap', members: unformed, record }
    : { step: 'formed' };
}

function recordOf(
  { clusterId, shard, slots, grants, seed }: ShardFacts,
  members: readonly Answering[],
  now: string,
): BootstrapRecord {
  return {
    clusterId,
    shard,
    createdAt: now,
    voters: members.map(({ name, kind, host, peerPort, status: { memberId } }) => ({
      name,
      memberId,
      kind,
      host,
      peerPort,
    })),
    slots: grants ?? [slots],
    ...(typeof seed === 'string' ? { seed: { digest: seed } } : {}),
  };
}
