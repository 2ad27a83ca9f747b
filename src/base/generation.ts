/**
 * Maps Raft terms to generations. If a shard permanently loses its majority, an administrator can force it to continue
 * with one surviving member (`#node/shard/replication/generations.ts`). This starts a new generation, and the state of
 * the other members is ignored from then on.
 *
 * Raft terms and slot migration numbers encode their generation: each generation has its own range, so every value of a
 * later generation is higher. The generation number derives from the time of the recovery request. If a first request
 * seemed to fail and a second is made, the second therefore wins. The initial generation is 0.
 */

/** Terms per generation: more than the number of elections that can occur. */
const TERMS = 2 ** 25;
/** The highest generation whose terms fit in 53 bits. */
export const LAST_GENERATION = 2 ** 28 - 1;
const BEGIN_MS = 1_767_225_600_000;
const UNIT_MS = 10_000;

export function generationOf(term: number): number {
  return Math.floor(term / TERMS);
}

/** The lowest term of `generation`. */
export function firstTermOf(generation: number): number {
  return generation * TERMS;
}

/** Returns the generation that follows the one of `term`, for a recovery requested at `requestedMs` (Unix time). */
export function generationAfter(term: number, requestedMs: number): number {
  const byTime = Math.floor((requestedMs - BEGIN_MS) / UNIT_MS);
  return Math.max(generationOf(term) + 1, byTime);
}
