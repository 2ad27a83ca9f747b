/**
 * Builds the view of one shard from its members' statuses, including its next step. The functions are pure. The
 * operator and local mode both use them, and differ only in how they start and poll members.
 */
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';
import { type FormationStep, nextFormationStep } from './formation.ts';
import type { Member } from './members.ts';
import {
  leaderAmong,
  type MembershipStep,
  nextMembershipStep,
  memberTransitions,
} from './membership.ts';
import type { SlotRange } from './slots.ts';

/** A member of the shard with its status. */
export interface SeenMember extends Member {
  /** Null if the member does not respond. */
  readonly status: MemberStatus | null;
  /** The host at which the other members reach it. */
  readonly host: string;
  readonly peerPort: number;
}

export interface ShardInputs {
  readonly shard: string;
  readonly members: readonly SeenMember[];
  /** Undefined before the shard is formed. */
  readonly record: BootstrapRecord | undefined;
  /** True if the whole shard is to be removed. */
  readonly leaving?: boolean;
  readonly clusterId: string;
  readonly slots: SlotRange;
  /** Overrides `slots` as the shard's initial slots; null while they are unknown. */
  readonly grants?: readonly SlotRange[] | null;
  /** `storage.adoptClusterId`: formed disks with this cluster ID may be adopted. */
  readonly adoptClusterId: string;
  readonly remedies: Remedies;
  /** Digest of the shard's initial snapshot; null while it is unknown. If absent, the shard starts empty. */
  readonly seed?: string | null;
}

/** Instructions for an administrator when a shard is blocked, worded for Kubernetes or for local mode. */
export interface Remedies {
  /** How to make the members start with empty disks. */
  readonly removeDisks: string;
  /** How to make a shard whose disks are lost start empty. */
  readonly beginEmpty: string;
}

export interface Primary {
  readonly name: string;
  readonly status: MemberStatus;
}

/** The state of a shard and its next steps. */
export interface ShardView {
  readonly name: string;
  /** True if the shard is to be emptied and removed. */
  readonly leaving: boolean;
  /** Includes leaving members, as long as any of their resources exist. */
  readonly members: readonly SeenMember[];
  /** The shard's current members, without newcomers and departed members. */
  readonly present: readonly SeenMember[];
  /** Names of the members that have left. Their resources can be deleted. */
  readonly departed: readonly string[];
  /** Names of the members that have never voted, and that the shard does not depend on yet. */
  readonly newcomers: readonly string[];
  readonly record: BootstrapRecord | undefined;
  readonly formation: FormationStep;
  /** The next membership step; null while the shard is not formed. */
  readonly membership: MembershipStep | null;
  readonly primary: Primary | undefined;
  /** The voters' memberIds, as the leader or else any member reports them; empty if no member does. */
  readonly voters: readonly string[];
  /** True if the shard has a primary that serves its slots, if it has any. */
  readonly serves: boolean;
}

/** @param now RFC 3339, for the record */
export function viewShard(observed: ShardInputs, now: string): ShardView {
  const { shard, members, record } = observed;
  const staying = members.filter(({ leaving = false }) => !leaving);
  const formation = nextFormationStep(observed, now);
  const { departed, newcomers } =
    record === undefined
      ? {
          departed: members.filter((one) => !staying.includes(one)).map(({ name }) => name),
          newcomers: [],
        }
      : memberTransitions(record, members);
  const isFormed = formation.step === 'formed' && record !== undefined;
  const primary = primaryOf(members);
  const anyone = members.find(({ status }) => status !== null && status.voters.length > 0);
  return {
    name: shard,
    leaving: observed.leaving ?? false,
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

/** True if members are being added to or removed from the shard. */
export function isReshaping({ record, members, newcomers }: ShardView): boolean {
  if (record === undefined) return false;
  return newcomers.length > 0 || members.some(({ leaving = false }) => leaving);
}

/** True if the member reports that its volume has never belonged to a shard. */
export function reportsEmptyVolume(status: MemberStatus | null | undefined): boolean {
  return status?.formed === false && !status.disk.everFormed;
}

/** A member that supports slot migration reports the slots in its log, and an empty list may be correct. */
function hasItsSlots({ slots, moves }: MemberStatus): boolean {
  return slots.length > 0 || moves !== undefined;
}

/** Returns the member that reports being the primary with a lease. The newest term wins. */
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
