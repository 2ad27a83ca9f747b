/**
 * Bounds the staleness of a replica's data. The replica asks its leader for the commit index. Once it has applied that
 * index, it has every write that was committed when it asked.
 *
 * Invariant: the age counts from the question, on the replica's monotonic clock. Messages that waited in a queue
 * therefore never make old data appear fresh.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import { PEER_FRAME_FRESHNESS, type Peers } from '#node/shard/ports.ts';

/** The number of questions within the staleness limit. */
const QUESTIONS = 8;
/** The interval of questions while the data is stale. */
const RETRY_MS = 50;

type FreshMember = Pick<MemberState, 'applier' | 'leaseHolds' | 'raft'>;

interface Answer {
  readonly askedMs: number;
  readonly commitIndex: number;
}

export class Freshness {
  readonly #member: FreshMember;
  readonly #clock: Clock;
  readonly #peers: Peers;
  readonly #limitMs: number;
  readonly #answers: (memberId: string) => boolean;
  readonly #writer = new ByteWriter(16);
  /** The data has every write that was committed before this time. */
  #freshMs = -Infinity;
  #askedMs = -Infinity;
  /** Answers to earlier questions do not count. */
  #floorMs: number;
  /** The answers whose index is not applied yet, oldest first. */
  #unapplied: Answer[] = [];
  /** On the leader: the time in each question that waits for the lease, by memberId. */
  readonly #questions = new Map<string, number>();

  /** @param answers false for a leader of a version that does not answer. Its own messages must then suffice. */
  constructor(
    member: FreshMember,
    clock: Clock,
    peers: Peers,
    limitMs: number,
    answers: (memberId: string) => boolean,
  ) {
    this.#member = member;
    this.#clock = clock;
    this.#peers = peers;
    this.#limitMs = limitMs;
    this.#answers = answers;
    this.#floorMs = clock.monotonicMs();
  }

  isFresh(nowMs: number): boolean {
    return nowMs - this.#freshMs <= this.#limitMs;
  }

  /** Discards all knowledge, because the monotonic clock may have stood still. */
  forget(): void {
    this.#freshMs = -Infinity;
    this.#askedMs = -Infinity;
    this.#floorMs = this.#clock.monotonicMs();
    this.#unapplied = [];
  }

  /** Call it on a data member for each message from its leader, so that the question travels with the reply. */
  leaderSeen(nowMs: number): void {
    const intervalMs = this.isFresh(nowMs) ? this.#limitMs / QUESTIONS : RETRY_MS;
    if (nowMs - this.#askedMs < intervalMs) return;
    this.#askedMs = nowMs;
    const { leaderId, commitIndex } = this.#member.raft;
    if (this.#answers(leaderId)) this.#send(leaderId, nowMs, 0);
    else this.#accept({ askedMs: nowMs, commitIndex });
  }

  /** A leader's data stays fresh for a while after it steps down. */
  tick(nowMs: number): void {
    const { raft, applier } = this.#member;
    const isCurrent = raft.ownTermCommitted && applier.appliedIndex === raft.commitIndex;
    if (isCurrent && raft.leaseValid(nowMs)) this.#freshMs = nowMs;
  }

  /** A frame is `[time of the question f64][commit index]`. The index is 0 in a question. */
  receive(fromMemberId: string, bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const askedMs = reader.float64();
    const commitIndex = reader.uint53();
    if (commitIndex === 0) this.#questions.set(fromMemberId, askedMs);
    else if (askedMs >= this.#floorMs && askedMs <= this.#askedMs)
      this.#accept({ askedMs, commitIndex });
    this.update();
  }

  /** Call it after entries are applied. */
  update(): void {
    const unapplied = this.#unapplied;
    while (unapplied.length > 0 && unapplied[0].commitIndex <= this.#member.applier.appliedIndex) {
      this.#freshMs = Math.max(this.#freshMs, unapplied[0].askedMs);
      unapplied.shift();
    }
    if (this.#questions.size > 0) this.#answer();
  }

  #accept(answer: Answer): void {
    const oldestMs = this.#clock.monotonicMs() - this.#limitMs;
    this.#unapplied = [...this.#unapplied, answer].filter(({ askedMs }) => askedMs >= oldestMs);
  }

  /** Only a leader that holds its lease and has committed an entry knows the shard's commit index. */
  #answer(): void {
    const { raft } = this.#member;
    if (raft.role === 'leader') {
      if (!raft.ownTermCommitted || !this.#member.leaseHolds()) return;
      for (const [id, askedMs] of this.#questions) this.#send(id, askedMs, raft.commitIndex);
    }
    this.#questions.clear();
  }

  #send(memberId: string, askedMs: number, commitIndex: number): void {
    const writer = this.#writer;
    writer.clear();
    writer.float64(askedMs);
    writer.uint53(commitIndex);
    this.#peers.send(memberId, PEER_FRAME_FRESHNESS, writer.written);
  }
}
