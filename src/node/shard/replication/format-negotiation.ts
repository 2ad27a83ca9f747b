/**
 * Tracks the highest log format level (`#protocol/log/entry.ts`) that each member can read, as the member declared when
 * it connected. During an upgrade, a shard has members of two versions. An older member would skip an entry that it
 * does not know, and its data would diverge.
 *
 * Invariants:
 * - No entry above the baseline level is proposed before every member has declared that it reads that level.
 * - A member is never sent entries or snapshots that it cannot read. A member that is downgraded below the level in use
 *   therefore stops replicating.
 */
import { BASELINE_LEVEL, FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';

/** A member without contact for this long may be restarting with another version. */
const SILENT_MS = 1000;

export class FormatNegotiation {
  readonly #levels: ReadonlyMap<string, number>;
  readonly #tooOld: (memberId: string) => void;
  /** The members already reported as too old, with their level at the time. */
  readonly #reported = new Map<string, number>();

  /**
   * @param levels a live map of the last level that each member declared, by memberId.
   * @param tooOld called once for a member that cannot read a part of the log.
   */
  constructor(levels: ReadonlyMap<string, number>, tooOld: (memberId: string) => void) {
    this.#levels = levels;
    this.#tooOld = tooOld;
  }

  /** Whether every current member reads `level`. Above the baseline, each needs recent contact with this leader. */
  all(level: number, raft: Raft, nowMs: number): boolean {
    if (level <= BASELINE_LEVEL) return true;
    const { voters, learners } = raft.membership;
    // The map has this member's own level only if an older version is simulated.
    const own = this.#levels.get(raft.id) ?? FORMAT_LEVEL;
    const reads = (id: string): boolean => (id === raft.id ? own : this.#levelOf(id)) >= level;
    if (!voters.every(reads) || !learners.every(reads)) return false;
    return raft.progress().every(({ lastContactMs }) => nowMs - lastContactMs < SILENT_MS);
  }

  /** Whether `memberId` may be sent data that requires `level`. */
  reads(memberId: string, level: number): boolean {
    const theirs = this.#levelOf(memberId);
    if (theirs >= level) return true;
    if (this.#reported.get(memberId) !== theirs) this.#tooOld(memberId);
    this.#reported.set(memberId, theirs);
    return false;
  }

  /** Whether the recipient of `message` can read all its entries. */
  readsMessage(message: Message): boolean {
    if (message.type !== 'append') return true;
    let level = 0;
    for (const { kind } of message.entries) level = Math.max(level, levelOf(kind));
    return this.reads(message.to, level);
  }

  #levelOf(memberId: string): number {
    return this.#levels.get(memberId) ?? BASELINE_LEVEL;
  }
}
