/**
 * Implements recovery from permanent quorum loss: one surviving member continues the shard in a new generation
 * (`#base/generation.ts`), and members of earlier generations are fenced off.
 *
 * Invariants:
 * - A member starts a generation only on an administrator's request, and never while a majority is reachable. The
 *   request must name the last entry of the member's log, which proves that the log has not changed since it was
 *   chosen.
 * - Members of different generations do not process each other's Raft messages, except that a new member with an empty
 *   log can join any generation. A member of an earlier generation gives up its memberId and archives its data as soon
 *   as it learns of a later one.
 * - The first entry of a generation sets the shard's slots to those that no other shard owns, because the surviving log
 *   may have missed slot migrations. No client is served before that entry is applied.
 */
import { firstTermOf, generationAfter, generationOf, LAST_GENERATION } from '#base/generation.ts';
import { encodeMigrationEntry } from '#protocol/slots/entries.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { MemberOptions, MemberPorts } from '#node/shard/options.ts';
import { PEER_FRAME_OUTDATED } from '#node/shard/ports.ts';
import { KIND_GENERATION } from '#storage/feed/payload.ts';

export interface RecoveryRequest {
  /** The last entry of this member's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. */
  readonly orderedMs: number;
  /** The slots that this shard owns according to the other shards: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly (readonly [number, number])[];
}

export type RecoveryRefusal = 'MajorityInTouch' | 'OtherLog' | 'NotAMember' | 'Busy' | 'BadTime';

const NO_PAYLOAD = new Uint8Array(0);

export class Generations {
  /** A later generation exists, so this member no longer belongs to the shard. */
  isOver = false;
  readonly #raft: Raft;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  /** The first entry of the generation that this member started, until it is applied. */
  #begun: { readonly index: number; readonly done: () => void } | null = null;

  constructor(raft: Raft, options: MemberOptions, ports: MemberPorts) {
    this.#raft = raft;
    this.#options = options;
    this.#ports = ports;
  }

  /** Continues the shard with this member as its only voter. Resolves when the generation's first entry is applied. */
  async begin(request: RecoveryRequest): Promise<{ readonly refused: RecoveryRefusal } | null> {
    const raft = this.#raft;
    const generation = generationAfter(raft.term, request.orderedMs);
    const refused = this.#validate(request, generation);
    if (refused !== null) return { refused };
    const { ownership, map } = this.#options;
    const epochs = ownership.ranges.map(({ epoch }) => epoch);
    const epoch = Math.max(map.currentEpoch(), ...epochs) + 1;
    const payload = encodeMigrationEntry({
      op: 'remainder',
      number: firstTermOf(generation),
      slots: request.slots.map(([first, last]) => ({ first, last, epoch })),
    });
    const now = this.#ports.clock.monotonicMs();
    const index = raft.beginGeneration(generation, KIND_GENERATION, payload, now);
    await new Promise<void>((done) => {
      this.#begun = { index, done };
      this.#ports.wake();
    });
    return null;
  }

  /** Called when all entries up to `index` are applied. */
  applied(index: number): void {
    const begun = this.#begun;
    if (begun === null || index < begun.index) return;
    this.#begun = null;
    begun.done();
  }

  /** Whether Raft may process this message. A sender from an earlier generation is notified that it is outdated. */
  admits({ from, term }: Message): boolean {
    const theirs = generationOf(term);
    const own = generationOf(this.#raft.term);
    if (theirs === own) return !this.isOver;
    if (theirs < own) {
      this.#ports.peers.send(from, PEER_FRAME_OUTDATED, NO_PAYLOAD);
      return false;
    }
    if (this.#isNew) return true;
    this.#end();
    return false;
  }

  /** Handles a notification from `memberId` that it belongs to a later generation. */
  onOutdated(memberId: string): void {
    const { voters, learners } = this.#raft.membership;
    if (voters.includes(memberId) || learners.includes(memberId)) this.#end();
  }

  /** This member has an empty log and is in no membership, so it can join any generation. */
  get #isNew(): boolean {
    return this.#raft.lastIndex === 0 && !this.#isMember;
  }

  get #isMember(): boolean {
    const { id, membership } = this.#raft;
    return membership.voters.includes(id) || membership.learners.includes(id);
  }

  #end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#raft.stepDown(this.#ports.clock.monotonicMs());
    this.#ports.events.outdated();
    this.#ports.outdated?.();
  }

  #validate({ lastIndex, lastTerm }: RecoveryRequest, generation: number): RecoveryRefusal | null {
    const raft = this.#raft;
    if (this.isOver || !this.#isMember) return 'NotAMember';
    const { voters } = raft.membership;
    const { peers } = this.#ports;
    const reachable = voters.filter((id) => id === raft.id || peers.isUp(id));
    if (raft.role === 'leader' || reachable.length > voters.length / 2) return 'MajorityInTouch';
    if (lastIndex !== raft.lastIndex || lastTerm !== raft.termAt(raft.lastIndex)) return 'OtherLog';
    if (raft.durableIndex !== raft.lastIndex || this.#begun !== null) return 'Busy';
    return generation > LAST_GENERATION ? 'BadTime' : null;
  }
}
