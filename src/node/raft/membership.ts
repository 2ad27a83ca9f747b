/**
 * Defines the membership of a Raft group: its voters and learners. It changes by one member per entry (dissertation
 * §4.1), so that any majority before a change overlaps any majority after it. A config entry applies as soon as it is
 * in the log, committed or not, and stops applying if it is truncated.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';

/** Disjoint lists of memberIds, each in the order in which the members were added to it. */
export interface Membership {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/** The maximum number of voters. More would bring no benefit, and the limit lets quorum.ts use a fixed array. */
export const VOTERS_MAX = 15;

/** One change of {@link Membership}: add a learner, promote a learner to voter, or remove a member. */
export interface MembershipChange {
  readonly kind: 'add-learner' | 'promote' | 'remove';
  readonly id: string;
}

/** The reason why a change was refused. Nothing was appended. */
export type MembershipRefusal =
  /** This member is not the leader. */
  | 'NotLeader'
  /** A leadership transfer is in progress. */
  | 'Transferring'
  /** The change was planned from a config index other than the current one. */
  | 'StaleConfig'
  /** The current config is not committed yet. */
  | 'ChangePending'
  /** The leader has committed no entry of its own term yet. */
  | 'OwnTermUncommitted'
  /** The member to add already exists, the one to promote or remove does not, or the one to remove is the leader. */
  | 'InvalidChange'
  /** The learner to promote has not caught up with the log. */
  | 'NotCaughtUp'
  /** The new voters would not have a reachable, caught-up majority. */
  | 'NoLiveMajority';

/** The outcome of a proposed change: the index of its entry, or why there is none. */
export type MembershipOutcome =
  { readonly index: number } | { readonly refused: MembershipRefusal };

/** `membership` after `change`, or null when it cannot be made. */
export function changeMembership(
  membership: Membership,
  change: MembershipChange,
): Membership | null {
  const { voters, learners } = membership;
  const { id } = change;
  switch (change.kind) {
    case 'add-learner':
      if (id === '' || voters.includes(id) || learners.includes(id)) return null;
      return { voters, learners: [...learners, id] };
    case 'promote':
      if (!learners.includes(id) || voters.length >= VOTERS_MAX) return null;
      return { voters: [...voters, id], learners: learners.filter((learner) => learner !== id) };
    case 'remove':
      if (voters.length === 1 && voters[0] === id) return null;
      if (!voters.includes(id) && !learners.includes(id)) return null;
      return {
        voters: voters.filter((voter) => voter !== id),
        learners: learners.filter((learner) => learner !== id),
      };
    default:
      return unreachable(change.kind);
  }
}

/** The payload of a config entry: two counted lists of strings. */
export function encodeMembership(membership: Membership): Uint8Array {
  const writer = new ByteWriter(256);
  for (const list of [membership.voters, membership.learners]) {
    writer.uint16(list.length);
    for (const id of list) writer.string(id);
  }
  return writer.copy();
}

/** The inverse of {@link encodeMembership}; the payload comes from a checksummed log. */
export function decodeMembership(payload: Uint8Array): Membership {
  const reader = new ByteReader(payload);
  const voters = readList(reader);
  const learners = readList(reader);
  invariant(
    reader.left === 0 && voters.length > 0,
    'a config entry must contain a valid membership',
  );
  return { voters, learners };
}

/**
 * The memberships recorded in the log, oldest first. The newest one applies. Older ones are kept while a truncation
 * could restore them, or while the membership at an unapplied index may be requested.
 */
export class MembershipHistory {
  /** Ascending by index; never empty. */
  readonly #steps: { readonly index: number; readonly membership: Membership }[];

  /** `base` is the membership at the start of the log, set by entry `index` (0 for the initial membership). */
  constructor(index: number, base: Membership) {
    this.#steps = [{ index, membership: base }];
  }

  get current(): Membership {
    return this.#steps[this.#steps.length - 1].membership;
  }

  /** The index of the entry that set the current membership, or 0 for the initial one. */
  get index(): number {
    return this.#steps[this.#steps.length - 1].index;
  }

  /** Records a config entry that was appended to the log. */
  add(index: number, membership: Membership): void {
    invariant(index > this.index, 'config entries must be added in index order');
    this.#steps.push({ index, membership });
  }

  /** Removes the memberships of the truncated entries from index `from` on. */
  truncate(from: number): void {
    while (this.index >= from) {
      invariant(this.#steps.length > 1, 'the base membership must not be truncated');
      this.#steps.pop();
    }
  }

  /** Discards the memberships that were superseded at or before the applied `index`. */
  applied(index: number): void {
    while (this.#steps.length > 1 && this.#steps[1].index <= index) this.#steps.shift();
  }

  /** Returns the membership that applied at `index`, which must not be below the applied index. */
  at(index: number): { readonly configIndex: number; readonly membership: Membership } {
    let at = this.#steps.length - 1;
    while (at > 0 && this.#steps[at].index > index) at--;
    const { index: configIndex, membership } = this.#steps[at];
    invariant(configIndex <= index, 'the membership at the requested index must still be known');
    return { configIndex, membership };
  }

  /** Replaces the history with the membership of a snapshot. */
  restart(index: number, base: Membership): void {
    this.#steps.length = 0;
    this.#steps.push({ index, membership: base });
  }
}

function readList(reader: ByteReader): string[] {
  const list: string[] = [];
  for (let count = reader.uint16(); count > 0; count--) list.push(reader.string());
  return list;
}
