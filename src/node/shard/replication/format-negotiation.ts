/**
 * Which members read what: each says in its hello up to which format level it reads the log (`#node/raft/entry.ts`).
 * In an upgrade members of two versions make up a shard, and an older one passes over an entry that it does not know.
 *
 * Invariants:
 * - nothing of a level is proposed before every member has said that it reads it;
 * - a member is sent nothing that it does not read: one that was set back to an older version stops where it is.
 */
import { FORMAT_LEVEL, levelOf } from '#node/raft/entry.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';

/** A member that has been silent for so long may be coming back as another version. */
const SILENT_MS = 1000;

export class Readership {
  readonly #levels: ReadonlyMap<string, number>;
  readonly #tooOld: (memberId: string) => void;
  /** Of whom it was told that they are too old. */
  readonly #told = new Map<string, number>();

  /**
   * @param levels by memberId, as last said; follows what becomes known
   * @param tooOld told once of a member that lacks a part of the log because it does not read it
   */
  constructor(levels: ReadonlyMap<string, number>, tooOld: (memberId: string) => void) {
    this.#levels = levels;
    this.#tooOld = tooOld;
  }

  /** Every present member reads `level`, and this one, which leads, hears from all of them. */
  all(level: number, raft: Raft, nowMs: number): boolean {
    const { voters, learners } = raft.membership;
    // what this program reads itself is told only where an older one is simulated
    const own = this.#levels.get(raft.id) ?? FORMAT_LEVEL;
    const reads = (id: string): boolean => (id === raft.id ? own : this.#levelOf(id)) >= level;
    if (!voters.every(reads) || !learners.every(reads)) return false;
    return raft.progress().every(({ lastContactMs }) => nowMs - lastContactMs < SILENT_MS);
  }

  /** `memberId` may be sent what needs `level`. */
  reads(memberId: string, level: number): boolean {
    if (level === 0) return true;
    const theirs = this.#levelOf(memberId);
    if (theirs >= level) return true;
    if (this.#told.get(memberId) !== theirs) this.#tooOld(memberId);
    this.#told.set(memberId, theirs);
    return false;
  }

  /** The receiver of `message` reads all that is in it. */
  readsMessage(message: Message): boolean {
    if (message.type !== 'append') return true;
    let level = 0;
    for (const { kind } of message.entries) level = Math.max(level, levelOf(kind));
    return this.reads(message.to, level);
  }

  #levelOf(memberId: string): number {
    return this.#levels.get(memberId) ?? 0;
  }
}
