/**
 * Checks a simulated shard's safety rules from outside, with access to true time, every disk and every message. It
 * covers the rules of the Raft core (src/node/raft/SPEC.md) and the write path rules that need no client. A broken rule
 * ends the run.
 */
import { BASELINE_LEVEL, levelOf } from '#protocol/log/entry.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Persist } from '#node/raft/ready.ts';
import { firstKnown, RaftRules, rule } from '#node/raft/testing/rules.ts';
import type { Member } from '#node/shard/member.ts';
import type { SimMember } from './parts/member.ts';
import type { SimShard } from './parts/shard.ts';

export class Checks {
  readonly #shard: SimShard;
  readonly #rules: RaftRules;
  /** The members whose granted pre-vote has arrived, keyed by `candidate/term`. */
  readonly #promises = new Map<string, Set<string>>();
  readonly #digests = new Map<number, string>();

  constructor(shard: SimShard) {
    this.#shard = shard;
    this.#rules = new RaftRules(() => shard.members);
  }

  /** The number of leader elections. */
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

  /** Checks a message that a member sends (R7, R11). */
  leaving(node: SimMember, message: Message): void {
    this.#rules.onSend(node, message);
    if (message.type === 'vote' && !message.leadershipTransfer)
      this.#checkCandidate(node, message.term);
    if (message.type !== 'append') return;
    const reads = this.#shard.formatLevels.get(message.to) ?? BASELINE_LEVEL;
    const known = message.entries.every(({ kind }) => levelOf(kind) <= reads);
    rule(known, 'a member is sent only formats that it can read', () => message);
  }

  /** Records an arriving message if it grants a pre-vote. */
  arriving(message: Message): void {
    if (message.type !== 'pre-vote-reply' || !message.granted) return;
    const key = `${message.to}/${message.term}`;
    let promises = this.#promises.get(key);
    if (promises === undefined) this.#promises.set(key, (promises = new Set()));
    promises.add(message.from);
  }

  /** Checks the entries that a member submits to its disk (R3). */
  persisting(request: Persist): void {
    for (const entry of request.entries) this.#rules.identify(entry);
  }

  /** Checks a member that is about to publish a snapshot of its own keyspace after the entry at `index`. */
  publishing({ disk, name }: SimMember, index: number, term: number): void {
    const durable = index <= disk.base.index || disk.termAt(index) === term;
    rule(durable, 'a snapshot covers only entries that its member has on disk', () => [
      name,
      index,
    ]);
  }

  /** Checks a member after any code ran on it. */
  checkMember(node: SimMember, member: Member): void {
    this.#rules.check(node, member.raft);
  }

  /** Fails the run: a member found that its keyspace differs from the primary's at the same entry. */
  differs(node: SimMember, index: number): void {
    rule(false, 'R5 equal indexes mean equal keyspaces', () => [node.name, index]);
  }

  /** Checks a member that starts to serve as the primary. */
  serves(node: SimMember, { raft, applier, formatLevel, ownership }: Member): void {
    const own = raft.termAt(raft.commitIndex) === raft.term;
    rule(own, 'W5 a primary has committed an entry of its term', () => node.name);
    const level = applier.appliedIndex === raft.commitIndex;
    rule(level, 'W5 a primary has applied all that is committed', () => node.name);
    const hasBaseline = formatLevel >= BASELINE_LEVEL && ownership.logged;
    rule(hasBaseline, 'a primary has logged its slots and the baseline level', () => node.name);
  }

  /** Checks a primary that sends a reply computed from the keyspace. */
  answering(node: SimMember, member: Member): void {
    const { raft } = member;
    rule(member.state === 'primary', 'W6 no reply is sent after a step-down', () => node.name);
    // Replies that were committed before an undetectable suspension may be sent after it.
    if (node.suspendedUndetected) return;
    for (const { member: other, name } of this.#shard.members) {
      if (other === null || other === member || other.raft.role !== 'leader') continue;
      rule(
        other.raft.term < raft.term,
        'W5 no reply is sent once another leader is elected',
        () => [node.name, name],
      );
    }
  }

  /** Checks that members with the same applied index have the same digest. Called periodically. */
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

  /** Compares the logs of all running members pairwise. This is slow. */
  compareLogs(): void {
    this.#rules.compareLogs();
  }

  /** Checks that the log of `raft` contains every committed entry, so that no acknowledged write is lost. */
  compareCommitted(node: SimMember, raft: Raft): void {
    for (let index = firstKnown(raft); index <= this.committed.length; index++) {
      const same = index <= raft.lastIndex && raft.termAt(index) === this.committed[index - 1];
      rule(same, 'R4 committed entries are never lost', () => [node.name, index]);
    }
  }

  /** Checks R11: a member that could not win an election does not raise the term. */
  #checkCandidate(node: SimMember, term: number): void {
    const voters = node.member?.raft.membership.voters ?? [];
    const promises = this.#promises.get(`${node.id}/${term}`);
    const count = 1 + voters.filter((id) => id !== node.id && promises?.has(id)).length;
    // The membership may have changed by one voter since the pre-vote.
    const enough = count >= majorityOf(Math.max(1, voters.length - 1));
    rule(enough, 'R11 a candidate was promised a majority', () => [node.name, term]);
  }
}
