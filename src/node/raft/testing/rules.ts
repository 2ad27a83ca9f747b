/**
 * Checks the numbered Raft rules in ../SPEC.md that any simulation can verify from outside, using the simulation's own
 * clock instead of the members' drifting ones, and a view of every disk and message. It keeps its own records and
 * trusts no member. A violation ends the run.
 */
import { equalBytes } from '#base/bytes.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';

/** The observable state of a member. */
export interface Watched {
  readonly id: string;
  readonly disk: WatchedDisk;
  /** Null while the member is not running. */
  readonly raft: Raft | null;
  /** The member is the leader and holds the lease according to a reliable clock. */
  readonly leased: boolean;
}

export interface WatchedDisk {
  readonly hardState: HardState;
  readonly lastIndex: number;
  /** The entry before the log's first one. */
  readonly base: { readonly index: number };
  /** The term at `index`, -1 when the log on disk does not have that entry. */
  termAt(index: number): number;
}

/** A rule is broken: a bug was found. */
export class RuleBrokenError extends Error {
  readonly code = 'RULE_BROKEN';
}

export function rule(holds: boolean, name: string, what: () => unknown): asserts holds {
  if (!holds) throw new RuleBrokenError(`${name}: ${JSON.stringify(what())}`);
}

/** The records for one process of a member. */
interface Seen {
  readonly raft: Raft;
  term: number;
  commit: number;
  ledTerm: number;
  ledLast: number;
  /** Its voters while it led {@link ledTerm}. */
  voters: readonly string[];
}

export class RaftRules {
  /** How often a leader was elected. */
  elections = 0;
  /** Terms of the committed entries; [i] has index i + 1. */
  readonly committed: number[] = [];
  /** The term of the leader that committed each of them. */
  readonly #committedIn: number[] = [];
  readonly #members: () => readonly Watched[];
  readonly #leaders = new Map<number, string>();
  readonly #votes = new Map<string, string>();
  /** By index, then one for each term. */
  readonly #entries: Entry[][] = [];
  readonly #seen = new Map<string, Seen>();

  constructor(members: () => readonly Watched[]) {
    this.#members = members;
  }

  /** Returns the entry that any member wrote at `index` in `term`. */
  entryAt(index: number, term: number): Entry | undefined {
    return this.#entries[index]?.find((entry) => entry.term === term);
  }

  /** Checks a message that `member` sends (R7). */
  onSend({ disk, raft }: Watched, message: Message): void {
    const { term } = message;
    const { term: diskTerm, vote } = disk.hardState;
    if (message.type === 'vote' || (message.type === 'vote-reply' && message.granted)) {
      const candidate = message.type === 'vote' ? message.from : message.to;
      const durable = diskTerm > term || (diskTerm === term && vote === candidate);
      rule(durable, 'R7 a vote is on disk', () => message);
      const key = `${message.from}/${term}`;
      const earlier = this.#votes.get(key) ?? candidate;
      rule(earlier === candidate, 'R7 a member votes once in a term', () => message);
      this.#votes.set(key, candidate);
    }
    if (message.type === 'append-reply' && message.accepted && raft?.term === term) {
      const { index } = message;
      // Entries that a snapshot covers may be compacted in memory or on disk.
      const same =
        index < raft.firstIndex - 1
          ? index <= disk.lastIndex
          : index < disk.base.index || disk.termAt(index) === raft.termAt(index);
      rule(same && diskTerm >= term, 'R7 acknowledged entries are on disk', () => message);
    }
  }

  /** Records an entry and checks that its index and term identify it uniquely (R3). */
  identify(entry: Entry): void {
    const same = (this.#entries[entry.index] ??= []);
    const known = same.find(({ term }) => term === entry.term);
    if (known === undefined) {
      same.push(kept(entry));
      return;
    }
    const { payload } = entry;
    const equal =
      known.kind === entry.kind &&
      equalBytes(known.payload, 0, known.payload.length, payload, 0, payload.length);
    rule(equal, 'R3 index and term identify one entry', () => [entry.index, entry.term]);
  }

  /** Checks `member` after it has run: values that must not decrease, elections, commits and leases. */
  check(member: Watched, raft: Raft): void {
    const { id } = member;
    let seen = this.#seen.get(id);
    if (seen === undefined || seen.raft !== raft) {
      seen = { raft, term: 0, commit: 0, ledTerm: 0, ledLast: 0, voters: [] };
      this.#seen.set(id, seen);
    }
    rule(raft.term >= seen.term, 'R1 terms never decrease', () => id);
    rule(raft.commitIndex >= seen.commit, 'R5 the commit index never decreases', () => id);
    seen.term = raft.term;
    if (raft.role === 'leader') this.#leads(seen, raft);
    if (raft.commitIndex > seen.commit) this.#commits(seen, raft);
    if (raft.role === 'leader') this.#leases(member, raft);
  }

  /** Compares the logs of all running members pairwise (R3). Slow, so run it occasionally. */
  compareLogs(): void {
    const rafts = this.#members().flatMap(({ raft }) => (raft === null ? [] : [raft]));
    for (const a of rafts) {
      for (const b of rafts) {
        if (a.id >= b.id) continue;
        let same = false;
        const from = Math.max(a.firstIndex, b.firstIndex) - 1;
        for (let index = Math.min(a.lastIndex, b.lastIndex); index >= from; index--) {
          const equal = a.termAt(index) === b.termAt(index);
          rule(equal || !same, 'R3 logs that agree at an index agree before it', () => [
            a.id,
            b.id,
            index,
          ]);
          same = equal;
        }
      }
    }
  }

  #commits(seen: Seen, raft: Raft): void {
    const { committed } = this;
    const known = committed.length;
    const from = Math.max(seen.commit + 1, firstKnown(raft));
    seen.commit = raft.commitIndex;
    for (let index = from; index <= raft.commitIndex; index++) {
      const term = raft.termAt(index);
      if (index > known) {
        committed.push(term);
        this.#committedIn.push(raft.term);
        this.#hasMajority(raft, index, term);
      }
      rule(committed[index - 1] === term, 'R5 members commit the same entries', () => [
        raft.id,
        index,
        term,
      ]);
    }
    if (committed.length === known) return;
    rule(raft.role === 'leader', 'R4 a leader commits first', () => raft.id);
    const own = committed[raft.commitIndex - 1] === raft.term;
    rule(own, 'R4 only entries of the current term are counted', () => [raft.id, raft.commitIndex]);
  }

  #hasMajority(raft: Raft, index: number, term: number): void {
    const { voters } = raft.membership;
    const holders: string[] = [];
    for (const { id, disk } of this.#members()) {
      if (!voters.includes(id)) continue;
      if (index <= disk.base.index || disk.termAt(index) === term) holders.push(id);
    }
    const enough = holders.length >= majorityOf(voters.length);
    rule(enough, 'R4 a majority has each committed entry', () => [raft.id, index, holders]);
  }

  #leads(seen: Seen, raft: Raft): void {
    const { term } = raft;
    const { voters } = raft.membership;
    if (seen.ledTerm === term) {
      rule(raft.lastIndex >= seen.ledLast, 'R2 a leader only appends', () => raft.id);
      if (voters !== seen.voters) {
        const changed = difference(voters, seen.voters) + difference(seen.voters, voters);
        rule(changed <= 1, 'R8 one voter is added or removed at a time', () => [
          seen.voters,
          voters,
        ]);
      }
    } else {
      const earlier = this.#leaders.get(term) ?? raft.id;
      rule(earlier === raft.id, 'R1 a term has one leader', () => [term, earlier, raft.id]);
      this.#leaders.set(term, raft.id);
      this.elections++;
      this.#knowsAllBefore(raft);
    }
    seen.ledTerm = term;
    seen.ledLast = raft.lastIndex;
    seen.voters = voters;
  }

  #knowsAllBefore(raft: Raft): void {
    const { term } = raft;
    for (let index = firstKnown(raft); index <= this.committed.length; index++) {
      // A late winner of an old term need not have the entries that newer terms committed.
      if (this.#committedIn[index - 1] >= term) return;
      const same = index <= raft.lastIndex && raft.termAt(index) === this.committed[index - 1];
      rule(same, 'R4 a leader has all entries committed before its term', () => [
        raft.id,
        term,
        index,
      ]);
    }
  }

  /** Checks R6 against all leaders, not only for the member that just ran. */
  #leases(member: Watched, raft: Raft): void {
    for (const other of this.#members()) {
      const theirs = other.raft;
      if (theirs === null || other === member || theirs.role !== 'leader') continue;
      const [older, newer] = raft.term < theirs.term ? [member, other] : [other, member];
      rule(!older.leased, 'R6 no leader is elected during a lease', () => [older.id, newer.id]);
    }
  }
}

/** Returns `entry` with a copy of its payload, because Raft reuses payload memory. */
export function kept(entry: Entry): Entry {
  return { ...entry, payload: entry.payload.slice() };
}

/** The first entry whose term the member knows; a snapshot has what came before. */
export function firstKnown(raft: Raft): number {
  return Math.max(1, raft.firstIndex - 1);
}

/** How many of `a` are not in `b`. */
function difference(a: readonly string[], b: readonly string[]): number {
  return a.filter((id) => !b.includes(id)).length;
}
