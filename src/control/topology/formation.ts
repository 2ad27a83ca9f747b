/**
 * Decides the next step in forming a shard: create its bootstrap record, then send the record to the first members. The
 * functions are pure, and both the operator and local mode use them.
 *
 * Invariants:
 * - The record is created only after every expected member has responded.
 * - A new shard requires disks that never belonged to a shard. If it is restored from a backup, every member must also
 *   hold the initial snapshot.
 * - A missing record of a shard that was formed is recovered from its disks, which must agree on it.
 * - Once a record exists, no other is created, and only the memberIds that it names are bootstrapped. A shard that
 *   loses every disk therefore does not silently start empty.
 * - Creating the record is the commit point; all earlier steps can be repeated.
 */
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { SeenMember, ShardInputs } from './shard.ts';

export type FormationStep =
  | { readonly step: 'wait'; readonly why: string }
  /** Nothing can be done without an administrator. */
  | {
      readonly step: 'blocked';
      readonly reason: 'ForeignVolume' | 'IdentityConflict' | 'DataLost';
      readonly message: string;
    }
  /** Create this record, unless one exists by now. */
  | { readonly step: 'record'; readonly record: BootstrapRecord }
  /** Send the record to these members. */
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
export function nextFormationStep(observed: ShardInputs, now: string): FormationStep {
  return observed.record === undefined
    ? beforeRecord(observed, now)
    : withRecord(observed, observed.record);
}

/**
 * Describes volumes of another cluster that block formation, and how to resolve it.
 * @param what a plural noun with names, such as "volumes of shop-0001-001".
 * @param ids the IDs of the clusters that they belong to; '' for an unknown one.
 */
export function describeForeign(
  what: string,
  ids: ReadonlySet<string>,
  removeDisks: string,
): string {
  const [id = ''] = ids;
  if (ids.size > 1 || id === '') {
    const whose = ids.size > 1 ? `different clusters (${[...ids].join(', ')})` : 'another cluster';
    return `the ${what} belong to ${whose} and will not be overwritten: ${removeDisks} to start empty`;
  }
  return (
    `the ${what} hold the data of the cluster ${id}: set storage.adoptClusterId to ${id} to adopt it, ` +
    `or ${removeDisks} to start empty`
  );
}

function beforeRecord(observed: ShardInputs, now: string): FormationStep {
  const { shard, clusterId } = observed;
  const answering = observed.members.filter(
    (member): member is Answering => member.status !== null,
  );
  const disks = answering.filter(({ status }) => status.formed && !status.damage);
  const isAdopting = observed.adoptClusterId !== '' && observed.adoptClusterId === clusterId;
  if (disks.some(({ status }) => isAdopting || status.clusterId === clusterId))
    return recover(observed, disks);
  const silent = observed.members.find(
    ({ status, leaving }) => status === null && leaving !== true,
  );
  if (silent !== undefined) return { step: 'wait', why: `${silent.name} does not answer yet` };
  const members = answering.filter(({ leaving }) => leaving !== true);
  if (observed.grants === null) {
    return { step: 'wait', why: 'the current slot owners are unknown' };
  }
  if (isAdopting && observed.grants?.length !== 0) {
    return foreign(
      `no volume of shard ${shard} holds data of the cluster ${clusterId}; remove ` +
        'storage.adoptClusterId to start the shard empty',
    );
  }
  const formed = members.filter(({ status }) => status.formed || status.disk.everFormed);
  if (formed.length === 0) {
    const why = whyNoInitialSnapshot(observed, members);
    return why === null
      ? { step: 'record', record: recordOf(observed, members, now) }
      : { step: 'wait', why };
  }
  const names = truncatedList(formed.map(({ name }) => name));
  const ids = new Set(formed.map(({ status }) => status.clusterId));
  return foreign(describeForeign(`volumes of ${names}`, ids, observed.remedies.removeDisks));
}

/** Returns the digest of the initial snapshot if all members hold the same one, otherwise null. */
export function commonInitialSnapshot(
  members: readonly { readonly status: Pick<MemberStatus, 'seed'> | null }[],
): string | null {
  const [first = null, ...others] = members.map(({ status }) => status?.seed?.digest ?? null);
  return others.every((digest) => digest === first) ? first : null;
}

/** Returns why the shard must wait for its initial snapshot, or null. All first voters must hold it. */
function whyNoInitialSnapshot({ seed }: ShardInputs, members: readonly Answering[]): string | null {
  if (seed === undefined) return null;
  if (seed === null) return 'the initial snapshot has not been uploaded yet';
  const ids = new Set(members.map(({ status }) => status.memberId));
  for (const { name, status } of members) {
    if (status.seed?.digest !== seed) return `${name} does not have the initial snapshot`;
    // The snapshot names the first voters, and the member would refuse a record that names others.
    const { voters } = status.seed;
    if (voters.length !== ids.size || !voters.every((id) => ids.has(id))) {
      return `the initial snapshot on ${name} was created for other members`;
    }
  }
  return null;
}

function foreign(message: string): FormationStep {
  return { step: 'blocked', reason: 'ForeignVolume', message };
}

/**
 * Recovers the record of a previously formed shard from its disks. It must be identical, because members derive more
 * than the voters from it.
 */
function recover(observed: ShardInputs, disks: readonly Answering[]): FormationStep {
  const { shard, clusterId, slots } = observed;
  const { record } = disks[0].status;
  if (record === null) return foreign(`${disks[0].name} reports no bootstrap record`);
  const other = disks.find(({ status }) => identityOf(status.record) !== identityOf(record));
  if (other !== undefined) {
    return foreign(`the volumes of ${disks[0].name} and ${other.name} belong to different shards`);
  }
  const isItsOwn = record.clusterId === clusterId && record.shard === shard;
  // If slots can migrate, the slots in the record need not match.
  const areItsOwn =
    observed.grants !== undefined || JSON.stringify(record.slots) === JSON.stringify([slots]);
  if (!isItsOwn || !areItsOwn) {
    const has = `shard ${record.shard} of ${record.clusterId} with the slots ${record.slots.join(', ')}`;
    return foreign(
      `the volumes of shard ${shard} belong to ${has}, but the expected slots are ${slots.join('-')}`,
    );
  }
  return { step: 'record', record };
}

/** Returns a string that uniquely identifies the shard of a record. */
function identityOf(record: BootstrapRecord | null | undefined): string {
  const ids = record?.voters.map(({ memberId }) => memberId);
  return JSON.stringify([record?.clusterId, record?.shard, record?.createdAt, record?.slots, ids]);
}

function withRecord(
  { shard, clusterId, members, remedies }: ShardInputs,
  record: BootstrapRecord,
): FormationStep {
  if (record.clusterId !== clusterId) {
    const message = `the bootstrap record of shard ${shard} belongs to the cluster ${record.clusterId}, but this cluster's ID is ${clusterId}`;
    return { step: 'blocked', reason: 'IdentityConflict', message };
  }
  const unformed: string[] = [];
  let strangers = 0;
  for (const { name, status } of members) {
    if (status === null) continue;
    if (status.formed) {
      if (status.clusterId === clusterId) continue;
      const message = `the volume of ${name} belongs to the cluster ${status.clusterId}, but this cluster's ID is ${clusterId}`;
      return { step: 'blocked', reason: 'IdentityConflict', message };
    }
    // An empty disk that the record does not name is a new member, which joins by a membership change.
    const isNamed = record.voters.some(
      (voter) => voter.name === name && voter.memberId === status.memberId,
    );
    if (isNamed) unformed.push(name);
    else strangers++;
  }
  if (strangers === members.length) {
    const message =
      `every member of shard ${shard} has an empty disk: its data is lost unless its volumes can be ` +
      `restored. The shard is not recreated automatically. To start it empty, ${remedies.beginEmpty}`;
    return { step: 'blocked', reason: 'DataLost', message };
  }
  return unformed.length > 0
    ? { step: 'bootstrap', members: unformed, record }
    : { step: 'formed' };
}

function recordOf(
  { clusterId, shard, slots, grants, seed }: ShardInputs,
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
