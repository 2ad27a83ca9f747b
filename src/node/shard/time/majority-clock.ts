/**
 * Derives the time from the wall clocks of a majority of the voters (rule W8 in docs/internals/write-path.md).
 *
 * The time is this member's wall clock plus a correction. In each round, the member asks the voters for their clocks,
 * and changes the correction only as far as a majority is ahead of it or behind it. A jump of its own wall clock changes
 * the correction by the opposite amount, so the time continues evenly until the next round has confirmed the jump.
 *
 * Invariants:
 * - A minority of wrong clocks changes the time by no more than {@link TOLERANCE_MS}.
 * - Only answers of one round are compared, so clocks that are wrong one after another never form a majority.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import { majorityOf } from '#node/raft/leader/quorum.ts';
import { PEER_FRAME_CLOCK, type Peers } from '#node/shard/ports.ts';

/** A wall clock that is this close to the majority's time needs no correction. */
export const TOLERANCE_MS = 250;
const ROUND_MS = 10_000;
/** The interval of rounds while no majority agrees. */
const DISPUTED_ROUND_MS = 1000;
const RETRY_MS = 50;
/** How long a majority whose clocks disagree waits for the other voters. */
const PATIENCE_MS = 200;

const QUESTION = 1;
/** A question from a member whose clock has jumped. The receiver starts a round too. */
const ALARM = 2;
const ANSWER = 3;

export interface Voters {
  readonly self: string;
  /** The memberIds of the current voters. The array is replaced when they change. */
  ids(): readonly string[];
  /** False for a member of a version that does not report its clock. It counts as agreeing with this member. */
  answers(memberId: string): boolean;
  /** The time that the log has reached. */
  loggedMs(): number;
  /** This member's wall clock has jumped, or its machine was suspended. */
  jumped(): void;
}

/** The bounds of a voter's wall clock, relative to this member's. They differ by the round-trip time. */
interface Offset {
  readonly minMs: number;
  readonly maxMs: number;
}

const SAME: Offset = { minMs: 0, maxMs: 0 };

export class MajorityClock implements Clock {
  /** A majority has answered since the last jump or {@link confirm}. */
  isConfirmed = false;
  readonly #clock: Clock;
  readonly #peers: Peers;
  readonly #voters: Voters;
  readonly #writer = new ByteWriter(32);
  /** The answers of the current round, by memberId. */
  readonly #offsets = new Map<string, Offset>();
  #correctionMs = 0;
  /** The correction comes from a round or from another member. */
  #hasCorrection = false;
  /** A majority of the clocks is at most this far ahead of this member's. */
  #ceilingMs = Infinity;
  /** The last reading of the wall clock, and its difference from the monotonic clock. */
  #wallMs: number;
  #wallOffsetMs: number;
  #ids: readonly string[] | null = null;
  // The following fields describe the current round, in monotonic time.
  #startedMs = -Infinity;
  #askedMs = -Infinity;
  /** When a majority had answered; Infinity before that. */
  #answeredMs = Infinity;
  #isAgreed = false;

  constructor(clock: Clock, peers: Peers, voters: Voters) {
    this.#clock = clock;
    this.#peers = peers;
    this.#voters = voters;
    this.#wallMs = clock.wallMs();
    this.#wallOffsetMs = this.#wallMs - clock.monotonicMs();
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  /** The majority's time, in milliseconds since the Unix epoch. */
  wallMs(): number {
    this.#read();
    return this.#wallMs + this.#correctionMs;
  }

  /** This member's own wall clock, as of the last reading. */
  get ownMs(): number {
    return this.#wallMs;
  }

  /** Returns how far `timeMs` is ahead of the clocks of a majority, as of the last reading. */
  leadMs(timeMs: number): number {
    return timeMs - this.#wallMs - this.#ceilingMs;
  }

  /** Distrusts the time until a majority has answered again. */
  confirm(): void {
    this.isConfirmed = false;
    this.#startRound(this.#read(), QUESTION);
  }

  tick(): void {
    const nowMs = this.#read();
    const roundMs = this.#isAgreed || this.#answeredMs === Infinity ? ROUND_MS : DISPUTED_ROUND_MS;
    if (nowMs - this.#startedMs >= roundMs || this.#voters.ids() !== this.#ids) {
      this.#startRound(nowMs, QUESTION);
    } else if (!this.#isAgreed) {
      if (nowMs - this.#askedMs >= RETRY_MS) this.#ask(nowMs, QUESTION);
      this.#evaluate(nowMs);
    }
  }

  receive(fromMemberId: string, bytes: Uint8Array): void {
    const nowMs = this.#read();
    const reader = new ByteReader(bytes);
    const type = reader.uint8();
    const askedMs = reader.float64();
    if (type !== ANSWER) {
      const writer = this.#begin(ANSWER, askedMs);
      writer.float64(this.#wallMs);
      writer.float64(this.#hasCorrection ? this.#correctionMs : NaN);
      this.#peers.send(fromMemberId, PEER_FRAME_CLOCK, writer.written);
      if (type === ALARM) this.#startRound(nowMs, QUESTION);
    } else if (askedMs >= this.#startedMs && askedMs <= this.#askedMs) {
      const minMs = reader.float64() - this.#wallMs;
      const correctionMs = reader.float64();
      this.#offsets.set(fromMemberId, { minMs, maxMs: minMs + nowMs - askedMs });
      // After a restart, another member's time decides between clocks that have no majority.
      if (!this.#hasCorrection && !Number.isNaN(correctionMs)) this.#correct(minMs + correctionMs);
      this.#evaluate(nowMs);
    }
  }

  /** Reads both clocks and handles a jump. Returns the monotonic time. */
  #read(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#wallMs = this.#clock.wallMs();
    const jumpMs = this.#wallMs - nowMs - this.#wallOffsetMs;
    this.#wallOffsetMs = this.#wallMs - nowMs;
    if (Math.abs(jumpMs) > TOLERANCE_MS) {
      this.#correctionMs -= Math.round(jumpMs);
      this.isConfirmed = false;
      this.#voters.jumped();
      this.#startRound(nowMs, ALARM);
    }
    return nowMs;
  }

  #startRound(nowMs: number, type: number): void {
    this.#ids = this.#voters.ids();
    this.#offsets.clear();
    this.#startedMs = nowMs;
    this.#answeredMs = Infinity;
    this.#isAgreed = false;
    this.#ask(nowMs, type);
    this.#evaluate(nowMs);
  }

  /** Asks the voters that have not answered in this round, or whose answer took too long to be precise. */
  #ask(nowMs: number, type: number): void {
    this.#askedMs = nowMs;
    for (const id of this.#voters.ids()) {
      const offset = this.#offsetOf(id);
      const isPrecise = offset !== undefined && offset.maxMs - offset.minMs <= TOLERANCE_MS / 2;
      if (isPrecise || !this.#peers.isUp(id)) continue;
      this.#peers.send(id, PEER_FRAME_CLOCK, this.#begin(type, nowMs).written);
    }
  }

  #evaluate(nowMs: number): void {
    const ids = this.#voters.ids();
    const offsets = ids.flatMap((id) => this.#offsetOf(id) ?? []);
    const majority = majorityOf(ids.length);
    if (offsets.length < majority) return;
    const floorMs = offsets.map(({ minMs }) => minMs).sort((a, b) => b - a)[majority - 1];
    const ceilingMs = offsets.map(({ maxMs }) => maxMs).sort((a, b) => a - b)[majority - 1];
    this.#answeredMs = Math.min(this.#answeredMs, nowMs);
    this.#isAgreed = ceilingMs - floorMs <= TOLERANCE_MS;
    if (!this.#isAgreed && nowMs - this.#answeredMs < PATIENCE_MS) return;
    // Without any earlier time, the lowest plausible one expires no key early.
    const currentMs = this.#hasCorrection ? this.#correctionMs : -Infinity;
    const loggedMs = this.#voters.loggedMs() - this.#wallMs;
    this.#correct(Math.min(Math.max(currentMs, loggedMs, floorMs), ceilingMs));
    this.#ceilingMs = ceilingMs;
    this.isConfirmed = true;
  }

  #correct(correctionMs: number): void {
    this.#correctionMs = Math.abs(correctionMs) <= TOLERANCE_MS ? 0 : Math.round(correctionMs);
    this.#hasCorrection = true;
  }

  #offsetOf(memberId: string): Offset | undefined {
    const voters = this.#voters;
    return memberId === voters.self || !voters.answers(memberId)
      ? SAME
      : this.#offsets.get(memberId);
  }

  #begin(type: number, askedMs: number): ByteWriter {
    const writer = this.#writer;
    writer.clear();
    writer.uint8(type);
    writer.float64(askedMs);
    return writer;
  }
}
