/**
 * Proposes two kinds of one-time log entries. One records the shard's slots, which until then come from the bootstrap
 * record. The other announces the format level that later entries may use.
 *
 * Invariant: a leader becomes the primary only after the slots and the baseline level are logged, so no other code
 * checks for a lower level. A higher level follows as soon as every member can read it (`format-negotiation.ts`).
 */
import { BASELINE_LEVEL, FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { FormatNegotiation } from './format-negotiation.ts';
import { encodeOwnership, KIND_OWNERSHIP, LEVEL_KINDS } from '#storage/feed/payload.ts';
import type { Proposals } from './proposals.ts';

type FormatMember = Pick<MemberState, 'applier' | 'formatLevel' | 'ownership' | 'raft' | 'serves'>;

const NO_PAYLOAD = new Uint8Array(0);

export class FormatEntries {
  readonly #member: FormatMember;
  readonly #formatNegotiation: FormatNegotiation;
  readonly #proposals: Proposals;
  /** The term in which each kind was last proposed. Once per term suffices: the entry commits or the term ends. */
  readonly #proposedTerms = new Map<number, number>();

  constructor(member: FormatMember, formatNegotiation: FormatNegotiation, proposals: Proposals) {
    this.#member = member;
    this.#formatNegotiation = formatNegotiation;
    this.#proposals = proposals;
  }

  /** Returns true if the baseline is logged, and otherwise proposes it. The leader must have applied its whole log. */
  reachBaseline(nowMs: number): boolean {
    const { ownership, formatLevel } = this.#member;
    if (ownership.logged && formatLevel >= BASELINE_LEVEL) return true;
    this.#proposeMissing(nowMs);
    return false;
  }

  tick(nowMs: number): void {
    const { formatLevel, serves } = this.#member;
    if (formatLevel < FORMAT_LEVEL && serves) this.#proposeMissing(nowMs);
  }

  #proposeMissing(nowMs: number): void {
    const { ownership, formatLevel, raft, applier } = this.#member;
    // The membership is final only when its config entry is committed.
    if (raft.transferring || raft.configIndex !== applier.configIndex) return;
    if (!ownership.logged) this.#propose(KIND_OWNERSHIP, nowMs);
    for (const kind of LEVEL_KINDS) {
      if (formatLevel >= levelOf(kind) || this.#propose(kind, nowMs)) return;
    }
  }

  /** Returns false if the entry cannot be proposed now. */
  #propose(kind: number, nowMs: number): boolean {
    const { ownership, raft } = this.#member;
    const { term } = raft;
    if (this.#proposedTerms.get(kind) === term) return true;
    if (!this.#formatNegotiation.all(levelOf(kind), raft, nowMs)) return false;
    const payload = kind === KIND_OWNERSHIP ? encodeOwnership(ownership.ranges) : NO_PAYLOAD;
    const index = raft.propose(kind, payload, nowMs);
    if (index === 0) return false;
    this.#proposedTerms.set(kind, term);
    // Registering the proposal makes checkpoints wait until it is applied.
    void this.#proposals.wait(index, term);
    return true;
  }
}
