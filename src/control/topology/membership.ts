/**
 * Decides the next membership change that brings a shard's voters to the desired set, from the members' statuses. The
 * functions are pure. The operator and local mode both perform one step and then observe again.
 *
 * A member that lost its disk keeps its name but gets a new memberId, and is replaced in these steps:
 *
 *   empty disk → join → add-learner → (catches up) → promote → remove the old memberId
 *
 * Scaling works the same way: a new member joins with an empty disk, and a member that is no longer desired is removed
 * only while there are more voters than desired. The leader is removed last, after a switchover.
 *
 * Invariants:
 * - A voter's old memberId is removed only after the new memberId with the same name is a voter in the committed
 *   configuration. It is never removed merely because its member is unreachable.
 * - Every change names the configuration index and term that it was planned from, and the next step waits until it is
 *   committed.
 * - No change makes the shard's majority depend on unreachable voters; the plan waits and reports the reason instead. A
 *   shard that lost its majority needs an administrator.
 * - A reachable voter is removed only if the shard can tolerate one more failure afterward, and a remaining data member
 *   can serve.
 */

/** The fields of a member's status that membership planning needs. */
export interface MembershipStatus {
  readonly memberId: string;
  readonly formed: boolean;
  /** The member cannot open its data. */
  readonly damage?: { readonly code: string } | null;
  readonly term: number;
  /** memberId of the known leader, or ''. */
  readonly leader: string;
  readonly lease: boolean;
  readonly commitIndex: number;
  readonly configIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The leader's view of the other members. */
  readonly followers: readonly MembershipFollower[];
}

export interface MembershipFollower {
  readonly memberId: string;
  readonly name: string;
  readonly caughtUp: boolean;
  readonly lostLog: boolean;
}

/** A named member of the shard and its status, which is null if it does not respond. */
export interface ShardMember {
  readonly name: string;
  readonly status: MembershipStatus | null;
  /** Defaults to `data`. Only a data member can serve clients. */
  readonly kind?: 'data' | 'log';
  /** True if the member is to be removed from the shard. */
  readonly leaving?: boolean;
}

/** The first voters, as the bootstrap record names them. */
export interface FirstVoters {
  readonly voters: readonly { readonly name: string; readonly memberId: string }[];
}

export interface MembershipChangeStep {
  readonly step: 'change';
  /** Name of the leader, which receives the request. */
  readonly leader: string;
  readonly change: 'add-learner' | 'promote' | 'remove';
  readonly memberId: string;
  /** Name of the affected member; '' if it is no longer known. */
  readonly member: string;
  readonly configIndex: number;
  readonly term: number;
}

export type MembershipStep =
  /** Every member that responds is a voter, and there is no unwanted voter. */
  | { readonly step: 'settled' }
  /** No member reports being the leader, so nothing can be changed and the configuration is uncertain. */
  | { readonly step: 'leaderless' }
  | { readonly step: 'wait'; readonly why: string }
  /** Send the bootstrap record to this member with an empty disk, so that it joins. */
  | { readonly step: 'join'; readonly member: string }
  | MembershipChangeStep
  /** The leader is to be removed, so first switch over to `member`. */
  | {
      readonly step: 'switchover';
      readonly leader: string;
      readonly member: string;
      readonly memberId: string;
      readonly configIndex: number;
      readonly term: number;
    }
  /** Make this member archive its data, give up its memberId and restart with an empty disk. */
  | {
      readonly step: 'set-aside';
      readonly member: string;
      readonly memberId: string;
      readonly reason: 'removed' | 'lost-log' | 'damaged';
      readonly configIndex: number;
      readonly term: number;
    };

export function nextMembershipStep(
  record: FirstVoters,
  seats: readonly ShardMember[],
): MembershipStep {
  const leader = leaderAmong(seats);
  if (leader === null) return { step: 'leaderless' };
  const { configIndex, commitIndex } = leader.status;
  if (configIndex > commitIndex) {
    return { step: 'wait', why: `the change at ${configIndex} is not committed yet` };
  }
  const planner = new Planner(record, seats, leader);
  return (
    planner.archiveData() ??
    planner.removeLearner() ??
    planner.removeVoter() ??
    planner.removeLeaving() ??
    planner.promote() ??
    planner.addLearner() ??
    planner.join() ??
    planner.explainLeaving() ?? { step: 'settled' }
  );
}

/** The members that have left or not yet joined, according to the shard's current configuration. */
export interface MemberTransitions {
  /** Leaving members that are no longer in the configuration. Their resources can be deleted. */
  readonly departed: readonly string[];
  /** Desired members that have never been voters. */
  readonly newcomers: readonly string[];
}

export function memberTransitions(
  record: FirstVoters,
  seats: readonly ShardMember[],
): MemberTransitions {
  const leader = leaderAmong(seats);
  const knowing = leader ?? seats.find(hasConfig);
  if (knowing === undefined) return { departed: [], newcomers: [] };
  const planner = new Planner(record, seats, knowing);
  const isSure = leader !== null && leader.status.configIndex <= leader.status.commitIndex;
  return { departed: isSure ? planner.departed() : [], newcomers: planner.newcomers() };
}

function hasConfig(seat: ShardMember): seat is RespondingMember {
  return seat.status !== null && seat.status.voters.length > 0;
}

/** Returns the member of any kind that reports being the leader with a lease. The newest term wins. */
export function leaderAmong(seats: readonly ShardMember[]): RespondingMember | null {
  let found: RespondingMember | null = null;
  for (const seat of seats) {
    const { status } = seat;
    if (status === null || status.leader !== status.memberId || !status.lease) continue;
    if (found === null || status.term > found.status.term) found = { ...seat, status };
  }
  return found;
}

export interface RespondingMember extends ShardMember {
  readonly status: MembershipStatus;
}

/** Plans from one observation of a shard that has a leader and a committed configuration. */
class Planner {
  readonly #record: FirstVoters;
  readonly #seats: readonly ShardMember[];
  readonly #answering: readonly RespondingMember[];
  readonly #leader: RespondingMember;
  readonly #voters: readonly string[];
  readonly #learners: readonly string[];
  readonly #followers: ReadonlyMap<string, MembershipFollower>;

  constructor(record: FirstVoters, seats: readonly ShardMember[], leader: RespondingMember) {
    this.#record = record;
    this.#seats = seats;
    this.#answering = seats.flatMap((seat) =>
      seat.status === null ? [] : [{ ...seat, status: seat.status }],
    );
    this.#leader = leader;
    this.#voters = leader.status.voters;
    this.#learners = leader.status.learners;
    const followers = leader.status.followers ?? [];
    this.#followers = new Map(followers.map((follower) => [follower.memberId, follower]));
  }

  /** A member that was removed, lost what it acknowledged or has damaged data must not keep its memberId. */
  archiveData(): MembershipStep | null {
    const { configIndex, term } = this.#leader.status;
    for (const { name, status, leaving = false } of this.#answering) {
      const { memberId, formed } = status;
      if (!formed || leaving) continue;
      if (status.damage) {
        if (this.#hasLiveMajority(this.#voters)) {
          return {
            step: 'set-aside',
            member: name,
            memberId,
            reason: 'damaged',
            configIndex,
            term,
          };
        }
        const why = `${name} has damaged data (${status.damage.code}) and is rebuilt when the other voters are a healthy majority`;
        return { step: 'wait', why };
      }
      const lost = this.#followers.get(memberId)?.lostLog === true;
      const thinksItIsIn = status.voters.includes(memberId) || status.learners.includes(memberId);
      const removed = thinksItIsIn && !this.#isMember(memberId);
      if (lost && !this.#hasLiveMajority(this.#voters)) {
        return {
          step: 'wait',
          why: `${name} lost its log, and too few other voters are reachable`,
        };
      }
      if (!lost && !removed) continue;
      const reason = removed ? 'removed' : 'lost-log';
      return { step: 'set-aside', member: name, memberId, reason, configIndex, term };
    }
    return null;
  }

  /** Removes a learner whose disk was lost before its promotion, or that is no longer desired. */
  removeLearner(): MembershipStep | null {
    const gone = this.#learners.find((memberId) => {
      const seat = this.#seatOf(memberId);
      if (seat === null) return this.#allVote();
      return seat.leaving === true || this.#isTaken(seat, memberId);
    });
    return gone === undefined ? null : this.#change('remove', gone, this.#nameOf(gone));
  }

  /** Removes a voter whose replacement memberId is now a voter. */
  removeVoter(): MembershipStep | null {
    const gone = this.#voters.find((memberId) => {
      const seat = this.#seatOf(memberId);
      if (seat === null) return this.#allVote();
      const successor = seat.status?.memberId ?? '';
      return this.#isTaken(seat, memberId) && this.#voters.includes(successor);
    });
    if (gone === undefined) return null;
    const name = this.#nameOf(gone);
    if (!this.#hasLiveMajority(this.#voters.filter((voter) => voter !== gone))) {
      return { step: 'wait', why: `too few voters are reachable to remove ${gone} of ${name}` };
    }
    return this.#change('remove', gone, name);
  }

  /** Removes one leaving voter once there are more voters than desired: unreachable ones first, the leader last. */
  removeLeaving(): MembershipStep | null {
    const [gone] = this.#leaving().toSorted(
      (one, other) => this.#removalOrder(one) - this.#removalOrder(other),
    );
    if (gone === undefined || this.#voters.length <= this.#wanted.length) return null;
    const target = this.#answering.find(
      ({ status, kind, leaving = false }) =>
        !leaving && kind !== 'log' && this.#votes(status.memberId) && this.#isLive(status),
    );
    const spare = this.#isLive({ memberId: gone }) ? 1 : 0;
    const others = this.#voters.filter((voter) => voter !== gone);
    if (target === undefined || !this.#hasLiveMajority(others, spare)) return null;
    if (gone !== this.#leader.status.memberId) {
      return this.#change('remove', gone, this.#nameOf(gone));
    }
    const { configIndex, term } = this.#leader.status;
    const { memberId } = target.status;
    const leader = this.#leader.name;
    return { step: 'switchover', leader, member: target.name, memberId, configIndex, term };
  }

  /** Explains why a leaving member still votes, if nothing can be done about it now. */
  explainLeaving(): MembershipStep | null {
    const [stays] = this.#leaving();
    if (stays === undefined) return null;
    const name = this.#nameOf(stays);
    const awaited = this.#wanted.filter(({ status }) => !this.#votes(status?.memberId ?? ''));
    const why =
      awaited.length > 0
        ? `${name} stays until ${awaited.map((seat) => seat.name).join(', ')} can replace it`
        : `${name} stays: too few other voters are reachable`;
    return { step: 'wait', why };
  }

  departed(): readonly string[] {
    const members = [...this.#voters, ...this.#learners];
    return this.#seats
      .filter((seat) => seat.leaving === true)
      .filter(
        (seat) =>
          !members.some(
            (id) => this.#seatOf(id) === seat || (seat.status === null && this.#nameOf(id) === ''),
          ),
      )
      .map(({ name }) => name);
  }

  newcomers(): readonly string[] {
    const known = new Set(this.#voters.map((id) => this.#seatOf(id)));
    // Only a leader can name all voters. Without one, a member that seems new may be replacing a lost voter.
    if (known.has(null)) return [];
    return this.#wanted.filter((seat) => !known.has(seat)).map(({ name }) => name);
  }

  /**
   * Promotes a learner that has caught up. An extra voter may raise the majority, so enough voters must be reachable.
   */
  promote(): MembershipStep | null {
    const waiting = this.#answering.filter(({ status }) =>
      this.#learners.includes(status.memberId),
    );
    const ready = waiting.find(
      ({ status }) => this.#followers.get(status.memberId)?.caughtUp === true,
    );
    if (ready !== undefined) {
      const { memberId } = ready.status;
      if (this.#hasLiveMajority([...this.#voters, memberId])) {
        return this.#change('promote', memberId, ready.name);
      }
      return { step: 'wait', why: `too few voters are reachable to promote ${ready.name}` };
    }
    // Other members may join in the meantime.
    const [behind] = waiting;
    if (behind === undefined) return null;
    const next = this.addLearner() ?? this.join();
    return next ?? { step: 'wait', why: `${behind.name} is catching up` };
  }

  /**
   * Adds a member that has the bootstrap record but is not in the configuration. A member that is still opening its log
   * reports no voters. It is skipped, because it might be a removed member.
   */
  addLearner(): MembershipStep | null {
    const joined = this.#answering.find(
      ({ status, leaving = false }) =>
        !leaving && status.formed && status.voters.length > 0 && !this.#isMember(status.memberId),
    );
    if (joined === undefined) return null;
    return this.#change('add-learner', joined.status.memberId, joined.name);
  }

  /** Joins a member with an empty disk that is not one of the first voters. */
  join(): MembershipStep | null {
    const empty = this.#answering.find(
      ({ status, leaving = false }) =>
        !leaving &&
        !status.formed &&
        !this.#record.voters.some(({ memberId }) => memberId === status.memberId),
    );
    return empty === undefined ? null : { step: 'join', member: empty.name };
  }

  #change(
    change: MembershipChangeStep['change'],
    memberId: string,
    member: string,
  ): MembershipChangeStep {
    const { configIndex, term } = this.#leader.status;
    const leader = this.#leader.name;
    return { step: 'change', leader, change, memberId, member, configIndex, term };
  }

  #isMember(memberId: string): boolean {
    return this.#voters.includes(memberId) || this.#learners.includes(memberId);
  }

  /** True if a majority of `voters` is reachable and caught up, even after `spare` more failures. */
  #hasLiveMajority(voters: readonly string[], spare = 0): boolean {
    const live = voters.filter((memberId) => this.#isLive({ memberId }));
    return live.length - spare > voters.length / 2;
  }

  #isLive({ memberId }: Pick<MembershipStatus, 'memberId'>): boolean {
    const follower = this.#followers.get(memberId);
    const good = follower !== undefined && follower.caughtUp && !follower.lostLog;
    // The leader may not have noticed yet that a member restarted with damaged data.
    if (this.#answering.some(({ status }) => status.memberId === memberId && status.damage))
      return false;
    return memberId === this.#leader.status.memberId || good;
  }

  #votes(memberId: string): boolean {
    return this.#voters.includes(memberId);
  }

  /** The desired members of the shard. */
  get #wanted(): readonly ShardMember[] {
    return this.#seats.filter(({ leaving = false }) => !leaving);
  }

  /** Returns the leaving voters, in reverse member order. */
  #leaving(): readonly string[] {
    const position = (id: string): number =>
      this.#seats.findIndex((seat) => seat === this.#seatOf(id));
    return this.#voters
      .filter((id) => this.#seatOf(id)?.leaving === true)
      .toSorted((one, other) => position(other) - position(one));
  }

  #removalOrder(memberId: string): number {
    if (memberId === this.#leader.status.memberId) return 2;
    return this.#isLive({ memberId }) ? 1 : 0;
  }

  /** Returns the member that has or had `memberId`; null if that is unknown or the member no longer exists. */
  #seatOf(memberId: string): ShardMember | null {
    const sits = this.#seats.find(({ status }) => status?.memberId === memberId);
    if (sits !== undefined) return sits;
    const name = this.#nameOf(memberId);
    return this.#seats.find((seat) => seat.name === name) ?? null;
  }

  /** True if the member now responds with a different memberId. */
  #isTaken({ status }: ShardMember, memberId: string): boolean {
    return status !== null && status.memberId !== memberId;
  }

  /** True if every desired member responds and votes, so that any other memberId is surplus. */
  #allVote(): boolean {
    return this.#wanted.every(
      ({ status }) => status !== null && this.#voters.includes(status.memberId),
    );
  }

  #nameOf(memberId: string): string {
    const sits = this.#answering.find(({ status }) => status.memberId === memberId);
    const first = this.#record.voters.find((voter) => voter.memberId === memberId);
    return sits?.name ?? first?.name ?? this.#followers.get(memberId)?.name ?? '';
  }
}
