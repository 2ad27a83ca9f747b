/**
 * Simulates the operator for one shard. It replaces a member whose disk is lost by a new member with an empty disk and
 * a new memberId, and occasionally grows or shrinks the shard. Each membership change affects one member. It relies on
 * what leaders report, and may pause and resume at any step.
 */
import type { MembershipChange } from '#node/raft/membership.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { Kind, SimMember } from './member.ts';
import type { SimShard } from './shard.ts';

const MAX_VOTERS = 5;

export class Operator {
  readonly #shard: SimShard;
  /** Maps each lost member to its replacement. */
  readonly #replacements = new Map<SimMember, SimMember>();
  /** The members that a planned resize adds or removes. */
  #joining: SimMember | null = null;
  #leaving: SimMember | null = null;
  /** The number of changes that leaders have accepted. */
  changes = 0;
  /** Called when a leader accepts a change, before the change is replicated. */
  onChange: (leader: SimMember, change: MembershipChange) => void = () => {};

  constructor(shard: SimShard) {
    this.#shard = shard;
  }

  /** The members that are in the shard or joining it. */
  get members(): SimMember[] {
    return this.#shard.members.filter(({ retired }) => !retired);
  }

  /** True if no membership work remains. */
  get idle(): boolean {
    const busy = this.#joining !== null || this.#leaving !== null || this.#withLostLog().length > 0;
    return !busy && this.members.every(({ lost }) => !lost);
  }

  /**
   * Returns the members that, according to the leader, lost entries that they had acknowledged. They must rejoin with
   * new memberIds.
   */
  #withLostLog(): SimMember[] {
    const progress = this.#leader()?.member?.raft.progress() ?? [];
    const ids = new Set(progress.filter(({ lostLog }) => lostLog).map(({ id }) => id));
    return this.members.filter(({ id, lost }) => ids.has(id) && !lost);
  }

  /** Returns true if every membership that any member may use keeps a majority without this member's disk. */
  mayLose(place: SimMember): boolean {
    if (place.lost || place.retired) return false;
    const gone = new Set([place.id]);
    for (const { id, lost, damaged } of this.#shard.members) if (lost || damaged) gone.add(id);
    for (const { voters, learners } of this.#shard.memberships()) {
      // A learner may be promoted before its loss is detected.
      const all = learners.includes(place.id) ? [...voters, place.id] : voters;
      const left = all.filter((id) => !gone.has(id)).length;
      if (left < majorityOf(all.length)) return false;
    }
    return true;
  }

  /** Plans the addition of a member. */
  grow(kind: Kind): boolean {
    const leader = this.#leader();
    const voters = leader?.member?.raft.membership.voters.length ?? MAX_VOTERS;
    if (this.#joining !== null || voters >= MAX_VOTERS || !this.idle) return false;
    this.#joining = this.#shard.add(kind);
    this.#shard.start(this.#joining);
    return true;
  }

  /** Plans the removal of a member. */
  shrink(place: SimMember): boolean {
    if (this.#leaving !== null || place.lost || !this.idle) return false;
    const others = this.members.filter((other) => other !== place);
    if (others.length < 3 || !others.some(({ kind }) => kind === 'data')) return false;
    this.#leaving = place;
    return true;
  }

  /** Reconciles the shard once, taking at most one step. */
  step(): void {
    const leader = this.#leader();
    if (leader === null) return;
    for (const place of this.#withLostLog()) this.#giveUp(place, 'was set back, and goes');
    // Do not admit a member with a damaged disk. Together with the lost members, it could cost the majority.
    for (const place of [this.#joining, ...this.#replacements.values()]) {
      if (place?.damaged === true && !this.#votes(place))
        this.#giveUp(place, 'is damaged, and goes');
    }
    for (const place of this.members) if (place.lost) this.#replace(leader, place);
    if (this.#joining !== null && this.#admit(leader, this.#joining)) this.#joining = null;
    const leaving = this.#leaving;
    if (leaving !== null && !leaving.lost && this.#dismiss(leader, leaving)) this.#leaving = null;
    if (leaving?.lost === true) this.#leaving = null;
  }

  #giveUp(place: SimMember, why: string): void {
    if (place.lost) return;
    place.lost = true;
    this.#shard.observer.note(place, why);
    this.#shard.crash(place);
  }

  #votes({ id }: SimMember): boolean {
    return this.#shard.memberships().some(({ voters }) => voters.includes(id));
  }

  /** Replaces a lost member. If that member was still joining, it is only removed. */
  #replace(leader: SimMember, lost: SimMember): void {
    const newcomer = [...this.#replacements.values()].includes(lost) || this.#joining === lost;
    if (newcomer) {
      if (!this.#dismiss(leader, lost)) return;
      if (this.#joining === lost) this.#joining = null;
      for (const [old, by] of this.#replacements) if (by === lost) this.#replacements.delete(old);
      return;
    }
    let place = this.#replacements.get(lost);
    if (place?.lost === true) return;
    if (place === undefined) {
      place = this.#shard.add(lost.kind);
      this.#replacements.set(lost, place);
      this.#shard.start(place);
    }
    if (this.#admit(leader, place) && this.#dismiss(leader, lost)) this.#replacements.delete(lost);
  }

  /** Takes the next step to add a member. Returns true once it is a committed voter. */
  #admit(leader: SimMember, place: SimMember): boolean {
    const { raft } = leader.member ?? { raft: null };
    if (raft === null) return false;
    const { voters, learners } = raft.membership;
    if (voters.includes(place.id)) return raft.configIndex <= raft.commitIndex;
    const kind = learners.includes(place.id) ? 'promote' : 'add-learner';
    this.#propose(leader, { kind, id: place.id });
    return false;
  }

  /** Takes the next step to remove a member. Returns true once it is removed. */
  #dismiss(leader: SimMember, place: SimMember): boolean {
    const { raft } = leader.member ?? { raft: null };
    if (raft === null) return false;
    const { voters, learners } = raft.membership;
    if (!voters.includes(place.id) && !learners.includes(place.id)) {
      if (raft.configIndex > raft.commitIndex || this.#isKnown(place)) return false;
      this.#retire(place);
      return true;
    }
    if (leader === place) this.#switchover(leader);
    else this.#propose(leader, { kind: 'remove', id: place.id });
    return false;
  }

  /** Returns true if another member still has this one in its membership. */
  #isKnown(place: SimMember): boolean {
    const { id } = place;
    return this.#shard
      .memberships(place)
      .some(({ voters, learners }) => voters.includes(id) || learners.includes(id));
  }

  /** Retires a member. It keeps running briefly, like a pod that is being deleted. */
  #retire(place: SimMember): void {
    place.retired = true;
    const { world } = this.#shard;
    world.after(world.between(0, 400), () => {
      if (place.member !== null) this.#shard.crash(place, false);
    });
  }

  #propose(leader: SimMember, change: MembershipChange): void {
    const nowMs = leader.clock.monotonicMs();
    const outcome = this.#shard.ask(leader, ({ raft }) => {
      const proposed = raft.proposeMembership(change, raft.configIndex, nowMs);
      if ('index' in proposed) this.onChange(leader, change);
      return proposed;
    });
    if (outcome === null || !('index' in outcome)) return;
    this.changes++;
    const name = this.#shard.members.find(({ id }) => id === change.id)?.name ?? change.id;
    this.#shard.observer.note(leader, `proposes to ${change.kind} ${name}`);
  }

  #switchover(leader: SimMember): void {
    this.#shard.ask(leader, (member) => {
      const { term, configIndex } = member.raft;
      void member.switchover({ term, configIndex, target: '', timeoutMs: 1000 });
    });
  }

  /** Returns the leader with the highest term among those that may change the membership. */
  #leader(): SimMember | null {
    const { nowMs } = this.#shard.world;
    let newest: SimMember | null = null;
    for (const place of this.#shard.members) {
      if (place.pausedUntilMs > nowMs || place.member?.raft.ownTermCommitted !== true) continue;
      if (place.member.raft.term > (newest?.member?.raft.term ?? 0)) newest = place;
    }
    return newest;
  }
}
