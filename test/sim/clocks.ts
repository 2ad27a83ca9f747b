/** Moves the wall clocks of a simulated shard, and checks the shard time and the staleness of replicas against true time. */
import { rule } from '#node/raft/testing/rules.ts';
import type { Member } from '#node/shard/member.ts';
import { LIMITS } from '#node/shard/testing/settings.ts';
import { TOLERANCE_MS } from '#node/shard/time/majority-clock.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { EPOCH_MS } from './parts/clock.ts';
import type { SimMember } from './parts/member.ts';
import type { SimShard } from './parts/shard.ts';

/** Two small jumps of one clock can pass unnoticed before a round corrects them. */
const ERROR_MS = 3 * TOLERANCE_MS;
const DAY_MS = 86_400_000;

export class Clocks {
  readonly #shard: SimShard;
  /** Members of an older version use their own clock, and do not report their commit index. */
  readonly #isChecked: boolean;
  /** The only member whose clock is ever wrong alone. */
  #victim: SimMember | null = null;
  /** How far all clocks have been ahead at most, and how far they are now. */
  #maxLeadMs = 0;
  #leadMs = 0;
  /** The true time at which each entry was committed; [i] has index i + 1. */
  readonly #committedMs: number[] = [];

  constructor(shard: SimShard) {
    this.#shard = shard;
    this.#isChecked = (shard.options.formatLevel ?? FORMAT_LEVEL) === FORMAT_LEVEL;
  }

  /** Sets one member's clock forward or back, or corrects it. */
  moveOne(candidate: SimMember): void {
    const { clock } = (this.#victim ??= candidate);
    const isWrong = Math.abs(clock.wallOffsetMs - EPOCH_MS - this.#leadMs) > ERROR_MS;
    const errorMs = isWrong && this.#shard.world.random.chance(0.5) ? 0 : this.#drawJumpMs();
    clock.wallOffsetMs = EPOCH_MS + this.#leadMs + errorMs;
  }

  /** Sets all clocks forward or back, or corrects them. */
  moveAll(): void {
    const leadMs = this.#leadMs === 0 ? this.#drawJumpMs() : 0;
    for (const { clock } of this.#shard.members)
      if (leadMs === 0) clock.wallOffsetMs = EPOCH_MS;
      else clock.wallOffsetMs += leadMs;
    this.#leadMs = leadMs;
    this.#maxLeadMs = Math.max(this.#maxLeadMs, leadMs);
  }

  /** Corrects every clock. */
  heal(): void {
    for (const { clock } of this.#shard.members) clock.wallOffsetMs = EPOCH_MS;
    this.#leadMs = 0;
  }

  /** Checks a member after any code ran on it. */
  check(node: SimMember, member: Member, committedIndex: number): void {
    const { nowMs } = this.#shard.world;
    while (this.#committedMs.length < committedIndex) this.#committedMs.push(nowMs);
    if (!this.#isChecked) return;
    const leadMs = member.applier.shardTimeMs - EPOCH_MS - nowMs;
    rule(leadMs <= this.#maxLeadMs + ERROR_MS, 'W8 one clock cannot advance the shard time', () => [
      node.name,
      leadMs,
    ]);
    if (member.state === 'replica' && member.host.freshReplica) this.#checkStaleness(node, member);
  }

  /** Checks that the primary's time is right again, after {@link heal}. */
  checkRecovered(maxMs: number): void {
    const shard = this.#shard;
    if (!this.#isChecked) return;
    const errorMs = (): number =>
      (shard.primary?.member?.shardTimeMs() ?? 0) - EPOCH_MS - shard.world.nowMs;
    const isRight = shard.world.runUntilDone(() => Math.abs(errorMs()) <= ERROR_MS, maxMs);
    rule(isRight, 'W8 the shard time returns with the clocks', errorMs);
  }

  #checkStaleness({ name, clock }: SimMember, { applier }: Member): void {
    const { options, world } = this.#shard;
    // A primary whose clocks were both stopped cannot know that its lease has ended.
    if (options.reads === 'log') return;
    const limitMs = options.limits?.replicaMaxStalenessMs ?? LIMITS.replicaMaxStalenessMs;
    const ageMs = world.nowMs - (this.#committedMs[applier.appliedIndex] ?? world.nowMs);
    const allowedMs = limitMs / (1 - (options.drift ?? 0)) + clock.suspendedMs;
    rule(ageMs <= allowedMs, 'W11 a replica serves no data beyond its staleness limit', () => [
      name,
      ageMs,
    ]);
  }

  #drawJumpMs(): number {
    const { world } = this.#shard;
    const sizeMs = world.random.chance(0.5) ? DAY_MS : world.between(0, 10_000);
    return world.random.chance(0.6) ? sizeMs : -sizeMs;
  }
}
