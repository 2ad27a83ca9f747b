/**
 * A shard that lost its majority for good goes on with one member that is left, in a new generation
 * (`#base/generation.ts`): how that begins, and what keeps members of an earlier one out.
 *
 * Invariants:
 * - a member begins a generation only by an order that names the last entry of its log, and never while it is in touch
 *   with a majority;
 * - members of two generations do not hear each other. Who is of an earlier one gives its memberId up as soon as it
 *   is told;
 * - the first entry of a generation says which slots the shard owns by what the others have, so nothing is served
 *   before.
 */
import { firstTermOf, generationAfter, generationOf, LAST_GENERATION } from '#base/generation.ts';
import { encodeMoveEntry } from '#node/migration/entries.ts';
import type { Message } from '#node/raft/message.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { MemberOptions, MemberPorts } from '#node/shard/options.ts';
import { KIND_GENERATION } from './payload.ts';
import { PEER_FRAME_OUTDATED } from '#node/shard/ports.ts';

export interface RecoveryOrder {
  /** The last entry of this member's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the Unix epoch. */
  readonly orderedMs: number;
  /** What the shard owns by what the others say: inclusive ranges, ascending and disjoint. */
  readonly slots: readonly (readonly [number, number])[];
}

export type RecoveryRefusal = 'MajorityInTouch' | 'OtherLog' | 'NotAMember' | 'Busy' | 'BadTime';

const NO_PAYLOAD = new Uint8Array(0);

export class Generations {
  /** A later generation is there: this member is nobody any more. */
  isOver = false;
  readonly #raft: Raft;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  /** The entry that a generation began with here, until it is applied. */
  #begun: { readonly index: number; readonly done: () => void } | null = null;

  constructor(raft: Raft, options: MemberOptions, ports: MemberPorts) {
    this.#raft = raft;
    this.#options = options;
    this.#ports = ports;
  }

  /** The shard goes on with this member alone; resolves when it leads. */
  async begin(order: RecoveryOrder): Promise<{ readonly refused: RecoveryRefusal } | null> {
    const raft = this.#raft;
    const generation = generationAfter(raft.term, order.orderedMs);
    const refused = this.#judge(order, generation);
    if (refused !== null) return { refused };
    const { ownership, map } = this.#options;
    const epochs = ownership.ranges.map(({ epoch }) => epoch);
    const epoch = Math.max(map.currentEpoch(), ...epochs) + 1;
    const payload = encodeMoveEntry({
      op: 'remainder',
      number: firstTermOf(generation),
      slots: order.slots.map(([first, last]) => ({ first, last, epoch })),
    });
    const now = this.#ports.clock.monotonicMs();
    const index = raft.beginGeneration(generation, KIND_GENERATION, payload, now);
    await new Promise<void>((done) => {
      this.#begun = { index, done };
      this.#ports.wake();
    });
    return null;
  }

  /** All up to `index` is applied. */
  applied(index: number): void {
    const begun = this.#begun;
    if (begun === null || index < begun.index) return;
    this.#begun = null;
    begun.done();
  }

  /** May Raft hear this message? Who is of an earlier generation is told so. */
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

  /** `memberId` says that it is of a later generation. */
  toldOutdated(memberId: string): void {
    const { voters, learners } = this.#raft.membership;
    if (voters.includes(memberId) || learners.includes(memberId)) this.#end();
  }

  /** It has nothing of any generation, and counts in none. */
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

  #judge({ lastIndex, lastTerm }: RecoveryOrder, generation: number): RecoveryRefusal | null {
    const raft = this.#raft;
    if (this.isOver || !this.#isMember) return 'NotAMember';
    const { voters } = raft.membership;
    const { peers } = this.#ports;
    const inTouch = voters.filter((id) => id === raft.id || peers.isUp(id));
    if (raft.role === 'leader' || inTouch.length > voters.length / 2) return 'MajorityInTouch';
    if (lastIndex !== raft.lastIndex || lastTerm !== raft.termAt(raft.lastIndex)) return 'OtherLog';
    if (raft.durableIndex !== raft.lastIndex || this.#begun !== null) return 'Busy';
    return generation > LAST_GENERATION ? 'BadTime' : null;
  }
}
