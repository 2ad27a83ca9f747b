/**
 * What can be seen of a shard from outside, with true time, a view of every disk, and every message: the rules of the
 * Raft core (src/node/raft/SPEC.md), and those of the write path that need no client. A broken rule ends the run.
 */
import { levelOf } from '#node/raft/entry.ts';
import type { Message } from '#node/raft/message.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Persist } from '#node/raft/ready.ts';
import { firstKnown, RaftRules, rule } from '#node/raft/testing/rules.ts';
import type { Member } from '#node/shard/member.ts';
import type { SimMember } from './parts/member.ts';
import type { SimShard } from './parts/shard.ts';

export class Checks {
  readonly #shard: SimShard;
  readonly #rules: RaftRules;
  /** `candidate/term` and who would vote for it, as far as that arrived. */
  readonly #promises = new Map<string, Set<string>>();
  readonly #digests = new Map<number, string>();

  constructor(shard: SimShard) {
    this.#shard = shard;
    this.#rules = new RaftRules(() => shard.members);
  }

  /** How often a leader was elected. */
  get elections(): number {
    return this.#rules.elections;
  }

  /** Terms of the committed entries; [i] has index i + 1. */
  get committed(): readonly number[] {
    return this.#rules.committed;
  }

  /** True when the entry is known to be committed. */
  isCommitted(index: number, term: number): boolean {
    return this.committed[index - 1] === term;
  }

  /** A message leaves `place` (R7, R11). */
  leaving(place: SimMember, message: Message): void {
    this.#rules.leaving(place, message);
    if (message.type === 'vote' && !message.handOver) this.#standing(place, message.term);
    if (message.type !== 'append') return;
    const reads = this.#shard.formatLevels.get(message.to) ?? 0;
    const known = message.entries.every(({ kind }) => levelOf(kind) <= reads);
    rule(known, 'a member is sent nothing that it does not read', () => message);
  }

  /** A message arrives. */
  arriving(message: Message): void {
    if (message.type !== 'pre-vote-reply' || !message.granted) return;
    const key = `${message.to}/${message.term}`;
    let promises = this.#promises.get(key);
    if (promises === undefined) this.#promises.set(key, (promises = new Set()));
    promises.add(message.from);
  }

  /** `place` gives its disk something to do (R3). */
  persisting(request: Persist): void {
    for (const entry of request.entries) this.#rules.identify(entry);
  }

  /** A snapshot of its own keyspace after the entry at `index` is about to get its name. */
  publishing({ disk, name }: SimMember, index: number, term: number): void {
    const durable = index <= disk.base.index || disk.termAt(index) === term;
    rule(durable, 'a snapshot knows no more than its member has on disk', () => [name, index]);
  }

  /** Something ran on the member. */
  look(place: SimMember, member: Member): void {
    this.#rules.look(place, member.raft);
  }

  /** A member found that it does not hold what the primary held at the same entry. */
  differs(place: SimMember, index: number): void {
    rule(false, 'R5 equal indexes mean equal keyspaces', () => [place.name, index]);
  }

  /** The member begins to serve. */
  serves(place: SimMember, { raft, applier }: Member): void {
    const own = raft.termAt(raft.commitIndex) === raft.term;
    rule(own, 'W5 a primary has committed an entry of its term', () => place.name);
    const level = applier.appliedIndex === raft.commitIndex;
    rule(level, 'W5 a primary has applied all that is committed', () => place.name);
  }

  /** Bytes computed from the keyspace leave a primary. */
  answering(place: SimMember, member: Member): void {
    const { raft } = member;
    rule(member.state === 'primary', 'W6 nothing leaves after a step-down', () => place.name);
    // what was committed before the pause may leave after it
    if (place.stoodUnseen) return;
    for (const { member: other, name } of this.#shard.members) {
      if (other === null || other === member || other.raft.role !== 'leader') continue;
      rule(other.raft.term < raft.term, 'W5 nothing leaves once another is elected', () => [
        place.name,
        name,
      ]);
    }
  }

  /** Members that have applied the same hold the same. Now and then. */
  compareDigests(): void {
    for (const { member, kind, name } of this.#shard.members) {
      if (kind === 'log' || member === null || member.rebuilding) continue;
      const digest = member.digest();
      if (digest === null) continue;
      const known = this.#digests.get(digest.index) ?? digest.digest;
      rule(known === digest.digest, 'R5 equal indexes mean equal keyspaces', () => [
        name,
        digest.index,
      ]);
      this.#digests.set(digest.index, known);
    }
  }

  /** The logs of all that run, pairwise. Slow. */
  compareLogs(): void {
    this.#rules.compareLogs();
  }

  /** What was committed is in the log of `raft`: nothing that was acknowledged is lost. */
  compareCommitted(place: SimMember, raft: Raft): void {
    for (let index = firstKnown(raft); index <= this.committed.length; index++) {
      const same = index <= raft.lastIndex && raft.termAt(index) === this.committed[index - 1];
      rule(same, 'R4 what was committed stays', () => [place.name, index]);
    }
  }

  /** R11: who would not be elected raises no term. */
  #standing(place: SimMember, term: number): void {
    const voters = place.member?.raft.membership.voters ?? [];
    const promises = this.#promises.get(`${place.id}/${term}`);
    const count = 1 + voters.filter((id) => id !== place.id && promises?.has(id)).length;
    // the membership may have changed since it stood, by one voter
    const enough = count >= majorityOf(Math.max(1, voters.length - 1));
    rule(enough, 'R11 a candidate was promised a majority', () => [place.name, term]);
  }
}
