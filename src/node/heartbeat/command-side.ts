/**
 * The command thread's access to the memory that it shares with the heartbeat thread. It publishes the term and role of
 * a {@link Member}, and reads the heartbeat thread's results. `cell.ts` explains why this is safe.
 */
import type { Pulse, PulseStanding } from '#node/shard/ports.ts';
import {
  CONTACT,
  encodeState,
  HEARD,
  PROMISE,
  readStamp,
  SLOTS,
  slotWord,
  STATE,
  TICK,
  toUs,
  type Words,
} from './cell.ts';

export class CommandSide implements Pulse {
  readonly #words: Words;
  readonly #leads: () => void;
  readonly #slots = new Map<string, number>();
  /** The values last written to STATE. */
  #term = 0;
  #standing: PulseStanding = 'leaving';
  #contactMs = 0;

  /** @param leads called when the member becomes leader, so that the heartbeat thread starts sending. */
  constructor(words: Words, leads: () => void = () => undefined) {
    this.#words = words;
    this.#leads = leads;
    words.store(STATE, encodeState({ term: 0, standing: 'leaving' }));
  }

  publish(term: number, standing: PulseStanding): void {
    if (term === this.#term && standing === this.#standing) return;
    const began = standing === 'leads' && this.#standing !== 'leads';
    this.#term = term;
    this.#standing = standing;
    this.#words.store(STATE, encodeState({ term, standing }));
    if (began) this.#leads();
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

  heardMs(term: number): number {
    return readStamp(this.#words, HEARD, term) / 1000;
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
