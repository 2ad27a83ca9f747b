/**
 * The command thread's access to the memory that it shares with the heartbeat thread. It publishes the term and role of
 * a {@link Member}, and reads the heartbeat thread's results. `cell.ts` explains why this is safe.
 */
import type { HeartbeatPort, HeartbeatRole } from '#node/shard/ports.ts';
import {
  CONTACT,
  encodeState,
  LAST_ACK,
  PROMISE,
  readStamp,
  SLOTS,
  slotWord,
  STATE,
  TICK,
  toUs,
  type Words,
} from './cell.ts';

export class CommandSide implements HeartbeatPort {
  readonly #words: Words;
  readonly #onLeader: () => void;
  readonly #slots = new Map<string, number>();
  /** The values last written to STATE. */
  #term = 0;
  #role: HeartbeatRole = 'leaving';
  #contactMs = 0;

  /** @param onLeader called when the member becomes leader, so that the heartbeat thread starts sending. */
  constructor(words: Words, onLeader: () => void = () => undefined) {
    this.#words = words;
    this.#onLeader = onLeader;
    words.store(STATE, encodeState({ term: 0, role: 'leaving' }));
  }

  publish(term: number, role: HeartbeatRole): void {
    if (term === this.#term && role === this.#role) return;
    const began = role === 'leads' && this.#role !== 'leads';
    this.#term = term;
    this.#role = role;
    this.#words.store(STATE, encodeState({ term, role }));
    if (began) this.#onLeader();
  }

  tick(nowMs: number, contactMs: number): void {
    this.#words.store(TICK, BigInt(toUs(nowMs)));
    if (contactMs === this.#contactMs) return;
    this.#contactMs = contactMs;
    this.#words.store(CONTACT, BigInt(toUs(contactMs)));
  }

  beforeVote(term: number): number {
    // A pre-vote for a higher term may have been evaluated since the last `publish`.
    this.publish(Math.max(term, this.#term), 'leaving');
    return Number(this.#words.load(PROMISE)) / 1000;
  }

  leaderContactMs(term: number): number {
    return readStamp(this.#words, LAST_ACK, term) / 1000;
  }

  answeredSentMs(memberId: string, term: number): number {
    const slot = this.#slots.get(memberId);
    return slot === undefined ? 0 : readStamp(this.#words, slotWord(slot), term) / 1000;
  }

  /** Returns the permanent slot of `memberId`, or -1 if none is free, in which case it gets no thread heartbeats. */
  slotOf(memberId: string): number {
    const known = this.#slots.get(memberId);
    if (known !== undefined) return known;
    if (this.#slots.size === SLOTS) return -1;
    this.#slots.set(memberId, this.#slots.size);
    return this.#slots.size - 1;
  }
}
