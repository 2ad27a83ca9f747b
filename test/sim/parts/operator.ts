/**
 * Simulates the operator for one shard. It replaces a member whose disk is lost by a new member with an empty disk and
 * a new memberId, and occasionally grows or shrinks the shard. Each membership change affects one member. It relies on
 * what leaders report, and may pause and resume at any step.
 */
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { MembershipChange } from '#node/raft/membership.ts';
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
  mayLose(node: SimMember): boolean {
    if (node.lost || node.retired) return false;
    const gone = new Set([node.id]);
    for (const { id, lost, damaged } of this.#shard.members) if (lost || damaged) gone.add(id);
    for (const { voters, learners } of this.#shard.memberships()) {
      // A learner may be promoted before its loss is detected.
      const all = learners.includes(node.id) ? [...voters, node.id] : voters;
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
  shrink(node: SimMember): boolean {
    if (this.#leaving !== null || node.lost || !this.idle) return false;
    const others = this.members.filter((other) => other !== node);
    if (others.length < 3 || !others.some(({ kind }) => kind === 'data')) return false;
    this.#leaving = node;
    return true;
  }

  /** Reconciles the shard once, taking at most one step. */
  step(): void {
    const leader = this.#leader();
    if (leader === null) return;
    for (const node of this.#withLostLog()) this.#giveUp(node, 'lost log entries and is replaced');
    // Do not admit a member with a damaged disk. Together with the lost members, it could cost the majority.
    for (const node of [this.#joining, ...this.#replacements.values()]) {
      if (node?.damaged === true && !this.#votes(node))
        this.#giveUp(node, 'is damaged and is replaced');
    }
    for (const node of this.members) if (node.lost) this.#replace(leader, node);
    if (this.#joining !== null && this.#admit(leader, this.#joining)) this.#joining = null;
    const leaving = this.#leaving;
    if (leaving !== null && !leaving.lost && this.#dismiss(leader, leaving)) this.#leaving = null;
    if (leaving?.lost === true) this.#leaving = null;
  }

  #giveUp(node: SimMember, why: string): void {
    if (node.lost) return;
    node.lost = true;
    this.#shard.observer.note(node, why);
    this.#shard.crash(node);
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
    let node = this.#replacements.get(lost);
    if (node?.lost === true) return;
    if (node === undefined) {
      node = this.#shard.add(lost.kind);
      this.#replacements.set(lost, node);
      this.#shard.start(node);
    }
    if (this.#admit(leader, node) && this.#dismiss(leader, lost)) this.#replacements.delete(lost);
  }

  /** Takes the next step to add a member. Returns true once it is a committed voter. */
  #admit(leader: SimMember, node: SimMember): boolean {
    const { raft } = leader.member ?? { raft: null };
    if (raft === null) return false;
    const { voters, learners } = raft.membership;
    if (voters.includes(node.id)) return raft.configIndex <= raft.commitIndex;
    const kind = learners.includes(node.id) ? 'promote' : 'add-learner';
    this.#propose(leader, { kind, id: node.id });
    return false;
  }

  /** Takes the next step to remove a member. Returns true once it is removed. */
  #dismiss(leader: SimMember, node: SimMember): boolean {
    const { raft } = leader.member ?? { raft: null };
    if (raft === null) return false;
    const { voters, learners } = raft.membership;
    if (!voters.includes(node.id) && !learners.includes(node.id)) {
      if (raft.configIndex > raft.commitIndex || this.#isKnown(node)) return false;
      this.#retire(node);
      return true;
    }
    if (leader === node) this.#switchover(leader);
    else this.#propose(leader, { kind: 'remove', id: node.id });
    return false;
  }

  /** Returns true if another member still has this one in its membership. */
  #isKnown(node: SimMember): boolean {
    const { id } = node;
    return this.#shard
      .memberships(node)
      .some(({ voters, learners }) => voters.includes(id) || learners.includes(id));
  }

  /** Retires a member. It keeps running briefly, like a pod that is being deleted. */
  #retire(node: SimMember): void {
    node.retired = true;
    const { world } = this.#shard;
    world.after(world.between(0, 400), () => {
      if (node.member !== null) this.#shard.crash(node, false);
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
    for (const node of this.#shard.members) {
      if (node.pausedUntilMs > nowMs || node.member?.raft.ownTermCommitted !== true) continue;
      if (node.member.raft.term > (newest?.member?.raft.term ?? 0)) newest = node;
    }
    return newest;
  }
}
