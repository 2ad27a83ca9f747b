/**
 * One shard as its members tell of it, and what it needs next. Pure; the operator and local mode both go by it, and
 * differ only in how they start members and ask them.
 */
import type { BootstrapRecord, MemberStatus } from '#admin-client/wire.ts';
import { type FormationStep, nextFormationStep } from './formation.ts';
import type { Member } from './members.ts';
import { leaderAmong, type MembershipStep, nextMembershipStep, seating } from './membership.ts';
import type { SlotRange } from './slots.ts';

/** A member of the shard, and what it says. */
export interface SeenMember extends Member {
  /** null: it does not answer. */
  readonly status: MemberStatus | null;
  /** Where the others find it. */
  readonly host: string;
  readonly peerPort: number;
}

export interface ShardFacts {
  readonly shard: string;
  readonly members: readonly SeenMember[];
  /** Undefined before the shard is formed. */
  readonly record: BootstrapRecord | undefined;
  /** The cluster is to do without the whole shard. */
  readonly leaving?: boolean;
  readonly clusterId: string;
  readonly slots: SlotRange;
  /** With which slots it is formed instead; null while that is not known. */
  readonly grants?: readonly SlotRange[] | null;
  /** `storage.adoptClusterId`: formed disks of this id may be taken over. */
  readonly adoptClusterId: string;
  readonly remedies: Remedies;
  /**
   * Digest of the content that a new shard begins with, from a backup; null while that is not known yet. Absent: it
   * begins empty.
   */
  readonly seed?: string | null;
}

/** What a person can do where nothing may be done alone, in the words of where the members run. */
export interface Remedies {
  /** Has members begin with empty disks. */
  readonly removeDisks: string;
  /** Has a shard whose disks are lost begin empty. */
  readonly beginEmpty: string;
}

export interface Primary {
  readonly name: string;
  readonly status: MemberStatus;
}

/** What a shard is, and what it needs. */
export interface ShardView {
  readonly name: string;
  /** It is to be emptied, and taken away. */
  readonly leaving: boolean;
  /** Also those that are to leave, as long as there is anything of them. */
  readonly members: readonly SeenMember[];
  /** Members that the shard goes by now: not those that are new, nor those that have left. */
  readonly present: readonly SeenMember[];
  /** Names of members that have left: what is theirs can go. */
  readonly departed: readonly string[];
  /** Names of members that never voted yet, of a shard that goes on without them. */
  readonly newcomers: readonly string[];
  readonly record: BootstrapRecord | undefined;
  readonly formation: FormationStep;
  /** How its voters come to be who should be; null while it is not formed. */
  readonly membership: MembershipStep | null;
  readonly primary: Primary | undefined;
  /** Voters by memberId, as the leader (else any member) reports; empty when nobody does. */
  readonly voters: readonly string[];
  /** Somebody serves its slots, if it has any. */
  readonly serves: boolean;
}

/** @param now RFC 3339, for the record */
export function viewShard(facts: ShardFacts, now: string): ShardView {
  const { shard, members, record } = facts;
  const staying = members.filter(({ leaving = false }) => !leaving);
  // Nobody has ever counted on who leaves before there is a record.
  const formation = nextFormationStep(
    record === undefined ? { ...facts, members: staying } : facts,
    now,
  );
  const { departed, newcomers } =
    record === undefined
      ? {
          departed: members.filter((one) => !staying.includes(one)).map(({ name }) => name),
          newcomers: [],
        }
      : seating(record, members);
  const isFormed = formation.step === 'formed' && record !== undefined;
  const primary = primaryOf(members);
  const anyone = members.find(({ status }) => status !== null && status.voters.length > 0);
  return {
    name: shard,
    leaving: facts.leaving ?? false,
    members,
    present: members.filter(({ name }) => !departed.includes(name) && !newcomers.includes(name)),
    departed,
    newcomers,
    record,
    formation,
    membership: isFormed ? nextMembershipStep(record, members) : null,
    primary,
    voters: (leaderAmong(members) ?? primary ?? anyone)?.status?.voters ?? [],
    serves: primary !== undefined && primary.status.quorum && hasItsSlots(primary.status),
  };
}

/** Is the shard getting other members than it had? */
export function isReshaping({ record, members, newcomers }: ShardView): boolean {
  if (record === undefined) return false;
  return newcomers.length > 0 || members.some(({ leaving = false }) => leaving);
}

/**
 * Members that have left their shard, and those whose shard is gone or never was.
 *
 * @param isFormed also while the shard is on its way out, no more when it is gone
 */
export function departedMembers(
  roster: readonly Member[],
  shards: readonly ShardView[],
  isFormed: (shard: string) => boolean,
): readonly Member[] {
  const names = new Set(shards.map((shard) => shard.name));
  const departed = new Set(shards.flatMap((shard) => shard.departed));
  return roster.filter(
    ({ name, shard }) => departed.has(name) || (!names.has(shard) && !isFormed(shard)),
  );
}

/** A member that can move slots says what its log says; none may be right. */
function hasItsSlots({ slots, moves }: MemberStatus): boolean {
  return slots.length > 0 || moves !== undefined;
}

/** The member that serves the shard's slots by what its members say; the newest term wins. */
export function primaryOf(
  members: readonly { readonly name: string; readonly status: MemberStatus | null }[],
): Primary | undefined {
  let found: Primary | undefined;
  for (const { name, status } of members) {
    if (status === null || status.role !== 'primary' || !status.lease) continue;
    if (found === undefined || status.term > found.status.term) found = { name, status };
  }
  return found;
}
