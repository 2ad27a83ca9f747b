/**
 * Keeps the shard time, by which keys expire (rule W8 in docs/internals/write-path.md). It is the time of the voters'
 * clocks (`majority-clock.ts`), and never behind the time in the log.
 *
 * If the log's time is far ahead of a majority of the clocks, it would stand still until they reach it. The primary then
 * *rewinds* it with a log entry, and runs no command until that entry is applied.
 */
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberOptions, MemberPorts } from '#node/shard/options.ts';
import { PEER_FRAME_CLOCK } from '#node/shard/ports.ts';
import type { Proposals } from '#node/shard/replication/proposals.ts';
import { levelOf } from '#protocol/log/entry.ts';
import { encodeRewind, KIND_REWIND, type Settings } from '#storage/feed/payload.ts';
import { Freshness } from './freshness.ts';
import { MajorityClock } from './majority-clock.ts';

/** A time that is ahead by less waits for the clocks instead. */
export const MAX_LEAD_MS = 2000;
/** Members of this format level report their clock and their commit index. */
const LEVEL = levelOf(KIND_REWIND);

type TimedMember = Pick<
  MemberState,
  'applier' | 'formatLevel' | 'keyspace' | 'leaseHolds' | 'raft' | 'settings' | 'state'
>;

export class ShardTime {
  readonly clock: MajorityClock;
  readonly freshness: Freshness;
  readonly #member: TimedMember;
  readonly #ports: MemberPorts;
  readonly #proposals: Proposals;
  /** The last term in which this member was the leader. */
  #ledTerm = 0;
  /** The last rewind that this member has proposed in that term; 0 for none. */
  #rewindIndex = 0;
  #wasInDoubt = true;

  constructor(
    member: TimedMember,
    { identity, limits }: MemberOptions,
    ports: MemberPorts,
    proposals: Proposals,
  ) {
    this.#member = member;
    this.#ports = ports;
    const { clock, peers } = ports;
    this.#proposals = proposals;
    const answers = (id: string): boolean => (identity.formatLevels.get(id) ?? LEVEL) >= LEVEL;
    this.freshness = new Freshness(member, clock, peers, limits.replicaMaxStalenessMs, answers);
    this.clock = new MajorityClock(clock, peers, {
      self: identity.memberId,
      ids: () => member.raft.membership.voters,
      answers,
      loggedMs: () => member.applier.shardTimeMs,
      jumped: () => {
        this.#wasInDoubt = true;
        this.freshness.forget();
      },
    });
  }

  /** Milliseconds since the Unix epoch. */
  nowMs(): number {
    return Math.max(this.clock.wallMs(), this.#member.applier.shardTimeMs);
  }

  /** Returns how far this member's wall clock is ahead of the shard time; negative if it is behind. */
  skewMs(): number {
    const nowMs = this.nowMs();
    return this.clock.ownMs - nowMs;
  }

  /** The log's time is far ahead of a majority of the clocks. A new shard or one with older members cannot rewind it yet. */
  get isAhead(): boolean {
    return this.clock.leadMs(this.#member.applier.shardTimeMs) > MAX_LEAD_MS;
  }

  /** The time may be wrong, so no command may use it. */
  get isInDoubt(): boolean {
    return !this.clock.isConfirmed || this.#mustRewind;
  }

  tick(nowMs: number): void {
    this.clock.tick();
    this.#resumeIfCertain();
    this.freshness.tick(nowMs);
  }

  /** Handles a frame of the clock or of the freshness bound. */
  receive(fromMemberId: string, frameType: number, bytes: Uint8Array): void {
    if (frameType === PEER_FRAME_CLOCK) this.clock.receive(fromMemberId, bytes);
    else this.freshness.receive(fromMemberId, bytes);
    this.#resumeIfCertain();
  }

  /** Call it after committed entries are applied, and before this member becomes the primary. */
  update(): void {
    const { raft, state, applier } = this.#member;
    this.freshness.update();
    this.#resumeIfCertain();
    if (raft.role !== 'leader') return;
    if (raft.term !== this.#ledTerm) {
      this.#ledTerm = raft.term;
      this.#rewindIndex = 0;
      this.clock.confirm();
      this.#wasInDoubt = true;
    }
    if (state === 'primary' && this.#mustRewind && applier.appliedIndex >= this.#rewindIndex)
      this.#rewind();
  }

  /** The keyspace's time is read once per event-loop iteration, so it may still be the doubtful one. */
  #resumeIfCertain(): void {
    const wasInDoubt = this.#wasInDoubt;
    this.#wasInDoubt = this.isInDoubt;
    if (!wasInDoubt || this.#wasInDoubt) return;
    this.#member.keyspace.nowMs = this.nowMs();
    this.#ports.wake();
  }

  /** Snapshots record a rewind with the settings, so it waits for the first ones. */
  get #mustRewind(): boolean {
    const { formatLevel, settings } = this.#member;
    return this.isAhead && formatLevel >= LEVEL && settings !== null;
  }

  #rewind(): void {
    const { raft } = this.#member;
    const timeMs = this.clock.wallMs();
    if (!this.clock.isConfirmed || !this.#mustRewind) return;
    this.#rewindIndex = raft.propose(KIND_REWIND, encodeRewind(timeMs), this.clock.monotonicMs());
    // Registering the proposal makes checkpoints wait until it is applied.
    if (this.#rewindIndex > 0) void this.#proposals.wait(this.#rewindIndex, raft.term);
  }
}

/** Records a rewind in the settings. A replay of the log may report an earlier one again. */
export function withRewind(settings: Settings, index: number): Settings {
  return index > (settings.rewindIndex ?? 0) ? { ...settings, rewindIndex: index } : settings;
}
