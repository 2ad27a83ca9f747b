/**
 * Defines the cell, which is the memory shared by the command thread and the heartbeat thread, and explains why leases
 * stay safe when the heartbeat thread acknowledges heartbeats on behalf of the command thread.
 *
 * The race to prevent: a follower's heartbeat thread acknowledges the leader's heartbeat, which is a promise not to
 * vote for one election timeout (rule R6 in ../raft/SPEC.md), while its command thread votes for another member. Two
 * words of the cell prevent it. STATE holds the member's term and role; the role "leaving" means that it follows no
 * leader and may vote. PROMISE holds the time until which it must not vote. Neither thread may wait for the other, so
 * each writes its own word before it reads the other's (Dekker's algorithm):
 *
 *   command thread                               heartbeat thread
 *   V1  STATE := "leaving" for term t            A1  continues only if STATE is "follows" in the heartbeat's term
 *   V2  reads PROMISE                            A2  PROMISE := end time of the promise
 *   V3  votes only if that time has passed       A3  acknowledges only if STATE is unchanged since A1
 *
 * Atomics are sequentially consistent, so the total order of all steps has two cases. If A2 precedes V2, the vote is
 * refused. Otherwise V1 and V2 precede A2, and A3 sees that STATE has changed: after a vote in term t, the term in
 * STATE is always t or higher, and the heartbeat was from an earlier term. (A heartbeat of term t itself is harmless:
 * its sender leads t, so no other member can win t.) A refused vote, or a pre-vote, which is not binding, leaves the
 * member in the old term, so STATE may return to "follows". `interleaving.test.ts` checks every order of these steps.
 *
 * PROMISE never decreases, even if the heartbeat thread dies and is restarted. A process restart loses it, so a new
 * process does not vote during its first election timeout (see the constructor of `Core`).
 *
 * The leader has no such race. Its heartbeat thread only records which heartbeats were acknowledged, with their term.
 * Only the command thread evaluates the lease, for the term that it currently leads.
 *
 * 64-bit words are read and written atomically. An acknowledgment is recorded as a stamp: a time and its term, in two
 * words. The writer clears the time, writes the term and then sets the time. A reader that sees the same time before
 * and after reading the term has a consistent pair, because each write to a stamp has a later time. Times are
 * microseconds on the command thread's monotonic clock (`epoch.ts`); 0 means never.
 *
 * Each access allocates a BigInt, so use the cell only for events that occur at most every few milliseconds: ticks,
 * heartbeats, votes, role changes and lease expiry. Do not access it per command or per event-loop iteration.
 */
import { invariant } from '#base/invariant.ts';
import type { HeartbeatRole } from '#node/shard/ports.ts';

/** The member's term and role as published by the command thread: a {@link CellState}. */
export const STATE = 0;
/** The time of the command thread's last tick. */
export const TICK = 1;
/** The time at which a follower's Raft core last received a message from the leader. */
export const CONTACT = 2;
/** The time until which the heartbeat thread has promised that this member will not vote. */
export const PROMISE = 3;
/** The stamp of the last heartbeat that this member acknowledged. */
export const LAST_ACK = 4;
const FIRST_SLOT = 6;
/**
 * The number of slots for stamps of other members' acknowledgments. A slot belongs to one memberId for the life of the
 * process, so an acknowledgment is never attributed to the wrong member.
 */
export const SLOTS = 1024;
const WORDS = FIRST_SLOT + 2 * SLOTS;

export const CELL_BYTES = 8 * WORDS;

/** The array index is the value stored in the cell. */
const ROLES = ['leaving', 'follows', 'leads'] as const satisfies readonly HeartbeatRole[];

export interface CellState {
  readonly term: number;
  readonly role: HeartbeatRole;
}

/** An array of 64-bit words with sequentially consistent reads and writes. */
export interface Words {
  load(at: number): bigint;
  store(at: number, value: bigint): void;
}

/** The production implementation, backed by a SharedArrayBuffer. */
export class SharedWords implements Words {
  readonly #words: BigInt64Array;

  /** @param memory {@link CELL_BYTES} bytes, initially zero. */
  constructor(memory: SharedArrayBuffer) {
    invariant(memory.byteLength === CELL_BYTES, 'the cell buffer must be CELL_BYTES long');
    this.#words = new BigInt64Array(memory);
  }

  load(at: number): bigint {
    return Atomics.load(this.#words, at);
  }

  store(at: number, value: bigint): void {
    Atomics.store(this.#words, at, value);
  }
}

export function encodeState({ term, role }: CellState): bigint {
  return BigInt(term) * 4n + BigInt(ROLES.indexOf(role));
}

export function decodeState(word: bigint): CellState {
  return { term: Number(word / 4n), role: ROLES[Number(word % 4n)] };
}

/** Returns the word index of a slot's stamp. */
export function slotWord(slot: number): number {
  invariant(slot >= 0 && slot < SLOTS, 'the slot index must be within the cell');
  return FIRST_SLOT + 2 * slot;
}

/** Writes a time and its term to the stamp at `at`. Times must increase, and each stamp has a single writer. */
export function writeStamp(words: Words, at: number, term: number, atUs: number): void {
  words.store(at, 0n);
  words.store(at + 1, BigInt(term));
  words.store(at, BigInt(atUs));
}

/** Returns the time of the stamp at `at` in microseconds, or 0 if it is unset, being written or from another term. */
export function readStamp(words: Words, at: number, term: number): number {
  const before = words.load(at);
  const stampTerm = words.load(at + 1);
  if (before === 0n || stampTerm !== BigInt(term)) return 0;
  return words.load(at) === before ? Number(before) : 0;
}

/** Converts milliseconds to microseconds, rounding down. */
export function toUs(ms: number): number {
  return Math.floor(ms * 1000);
}
