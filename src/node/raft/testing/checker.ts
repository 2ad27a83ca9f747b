/**
 * Checks the Raft invariants (the numbered rules in ../SPEC.md) of a simulated cluster from outside. It applies the
 * checks in rules.ts, plus those that need a member's `Ready` output and snapshot files.
 */
import { invariant } from '#base/invariant.ts';
import { ENTRY_CONFIG, type Entry } from '#protocol/log/entry.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import { decodeMembership, type Membership } from '#node/raft/membership.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft, Ready } from '#node/raft/raft.ts';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import { RaftRules, rule, type Watched } from './rules.ts';
import type { SimulatedDisk } from './simulated-disk.ts';

/** The limit that cluster.ts sets, and one append that may go beyond it. */
const IN_FLIGHT_BYTES_MAX = 1024 + 256;

/** The checker's view of a member. */
export interface WatchedMember extends Watched {
  readonly disk: SimulatedDisk;
}

/** The checker's records for one process of a member. */
interface Seen {
  readonly raft: Raft;
  deliveredIndex: number;
  /** Each increase of the commit index, with the member's term at that time. */
  readonly commits: { readonly index: number; readonly term: number }[];
}

export class Checker {
  /** How often a valid lease was seen. */
  leases = 0;
  readonly #members: () => readonly WatchedMember[];
  readonly #rules: RaftRules;
  readonly #seen = new Map<string, Seen>();

  constructor(members: () => readonly WatchedMember[]) {
    this.#members = members;
    this.#rules = new RaftRules(members);
  }

  /** How often a leader was elected. */
  get elections(): number {
    return this.#rules.elections;
  }

  /** How many entries are committed. */
  get committed(): number {
    return this.#rules.committed.length;
  }

  /** A process starts; its state machine is restored from `snapshot`. */
  started(member: WatchedMember, raft: Raft, snapshot: SnapshotMeta | null): void {
    const commits = [{ index: raft.commitIndex, term: raft.term }];
    this.#seen.set(member.id, { raft, deliveredIndex: snapshot?.index ?? 0, commits });
  }

  /** Checks a snapshot that `member` publishes. `made` is true if it created the snapshot itself (R13). */
  published(member: WatchedMember, meta: SnapshotMeta, made: boolean): void {
    const { index, term, configIndex } = meta;
    const covers = this.#rules.committed[index - 1] === term;
    rule(covers, 'R13 a snapshot covers only committed entries', () => meta);
    const learnt = this.#seen.get(member.id)?.commits.find((it) => it.index >= index)?.term ?? 0;
    const known = !made || member.disk.hardState.term >= learnt;
    rule(known, 'R13 the term of a commit is on disk before a snapshot is published', () => meta);
    const config = this.#committedConfig(index);
    rule(configIndex === (config?.index ?? 0), 'R13 a snapshot records its membership', () => meta);
    this.#membership(config, meta.membership);
  }

  /** Checks that `member` installed a snapshot and that its log continues from it. */
  installed(member: WatchedMember, raft: Raft, meta: SnapshotMeta): void {
    const seen = this.#seenOf(member, raft);
    const { index, term } = meta;
    rule(index > seen.deliveredIndex, 'R13 the applied index never decreases', () => meta);
    const there = raft.commitIndex === index && raft.termAt(index) === term;
    rule(there, 'R13 a log continues from its snapshot', () => meta);
    seen.deliveredIndex = index;
  }

  /** Checks a message that `member` sends (R7). */
  leaving(member: WatchedMember, message: Message): void {
    this.#rules.onSend(member, message);
    if (message.type === 'append') for (const entry of message.entries) this.#rules.identify(entry);
  }

  /** Checks a Ready of `member` (R2 to R5). */
  ready(member: WatchedMember, raft: Raft, ready: Ready): void {
    for (const entry of ready.persist?.entries ?? []) this.#rules.identify(entry);
    const seen = this.#seenOf(member, raft);
    this.#rules.check(member, raft);
    if (ready.fetch !== null) {
      const known = member.disk.hardState.term >= raft.term;
      rule(
        known,
        'R13 the term of an offer is on disk before a snapshot is fetched',
        () => ready.fetch,
      );
    }
    for (const entry of ready.committed) {
      const { index, term } = entry;
      rule(
        index === seen.deliveredIndex + 1,
        'R5 committed entries are delivered once and in order',
        () => entry,
      );
      seen.deliveredIndex = index;
      this.#rules.identify(entry);
      rule(
        this.#rules.committed[index - 1] === term,
        'R5 members apply the same entries',
        () => entry,
      );
    }
  }

  /** Runs after every step of any member. Checks elections, leases, and values that must not decrease. */
  step(): void {
    for (const member of this.#members()) {
      const { raft, disk, id } = member;
      if (raft === null) continue;
      const seen = this.#seenOf(member, raft);
      this.#rules.check(member, raft);
      if (raft.commitIndex > (seen.commits.at(-1)?.index ?? 0)) {
        seen.commits.push({ index: raft.commitIndex, term: raft.term });
      }
      const covered = disk.newest?.index ?? 0;
      rule(raft.firstIndex - 1 <= covered, 'R12 a snapshot covers all compacted entries', () => id);
      rule(disk.base.index <= covered, 'R12 a snapshot covers all compacted entries', () => id);
      const { durableIndex } = raft;
      if (durableIndex > raft.firstIndex) {
        const same = disk.termAt(durableIndex) === raft.termAt(durableIndex);
        rule(same, 'R7 the entry at durableIndex is on disk', () => [id, durableIndex]);
      }
      if (!member.leased) continue;
      this.leases++;
      const knowsAll = !raft.ownTermCommitted || raft.commitIndex >= this.#rules.committed.length;
      rule(knowsAll, 'R6 a lease holder knows all committed entries', () => id);
    }
  }

  /** Compares the logs of all members pairwise (R3) and checks their memberships. Slow, so run it occasionally. */
  logs(): void {
    this.#held();
    this.#rules.compareLogs();
    for (const { raft } of this.#members()) {
      if (raft === null) continue;
      this.#config(raft);
      for (const { lostLog, bytesInFlight } of raft.progress()) {
        rule(!lostLog, 'R10 no intact disk is reported as rolled back', () => raft.id);
        const bounded = bytesInFlight >= 0 && bytesInFlight < IN_FLIGHT_BYTES_MAX;
        rule(bounded, 'R9 bytes in flight are bounded', () => [raft.id, bytesInFlight]);
      }
    }
  }

  /** No majority of the committed voters lacks a committed entry, in log and files (R4). */
  #held(): void {
    const { committed } = this.#rules;
    const config = this.#committedConfig(committed.length);
    if (config === undefined) return;
    const { voters } = decodeMembership(config.payload);
    const disks = this.#members().filter(({ id }) => voters.includes(id));
    for (const [at, term] of committed.entries()) {
      let lacking = 0;
      for (const { disk } of disks) if (!disk.holds(at + 1, term)) lacking++;
      const enough = lacking < majorityOf(voters.length);
      rule(enough, 'R4 no majority lacks a committed entry', () => at + 1);
    }
  }

  /** Checks that a member's membership is that of its newest config entry, even a compacted one (R8, R13). */
  #config(raft: Raft): void {
    const { id, firstIndex, configIndex } = raft;
    let config: Entry | undefined;
    for (let index = raft.lastIndex; index > 0 && config === undefined; index--) {
      const term = index < firstIndex ? this.#rules.committed[index - 1] : raft.termAt(index);
      const entry = this.#rules.entryAt(index, term);
      if (entry === undefined) return; // No Ready has exposed this entry yet.
      if (entry.kind === ENTRY_CONFIG) config = entry;
    }
    rule(configIndex === (config?.index ?? 0), 'R13 the newest config applies', () => [
      id,
      configIndex,
    ]);
    this.#membership(config, raft.membership);
  }

  #membership(config: Entry | undefined, actual: Membership): void {
    if (config === undefined) return;
    const expected = JSON.stringify(decodeMembership(config.payload));
    rule(
      expected === JSON.stringify(actual),
      'R13 a membership matches its config entry',
      () => actual,
    );
  }

  /** The newest config entry among the committed up to `index`. */
  #committedConfig(index: number): Entry | undefined {
    const { committed } = this.#rules;
    for (let at = index; at > 0; at--) {
      const entry = this.#rules.entryAt(at, committed[at - 1]);
      invariant(entry !== undefined, 'a committed entry must have been written');
      if (entry.kind === ENTRY_CONFIG) return entry;
    }
    return undefined;
  }

  #seenOf(member: WatchedMember, raft: Raft): Seen {
    const seen = this.#seen.get(member.id);
    invariant(seen?.raft === raft, 'a process was started');
    return seen;
  }
}
