/**
 * Generation: a shard that lost its majority for good goes on, by a person's order, with one member that is left
 * (`#node/shard/replication/generations.ts`). From then on it is of a new generation, and what the others had says
 * nothing any
 * more.
 *
 * Terms of Raft, and numbers of moves, say of which generation they are: each has a range of its own, so whatever is
 * of a later one is higher. A generation is named after the time of its order, so that of two orders, of which the
 * first seemed to fail, the second counts. The first generation of all is 0.
 */

/** So many terms: more than there can be elections. */
const TERMS = 2 ** 25;
/** The last whose terms fit 53 bits. */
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

/** The one that follows that of `term`, by an order of this time, in milliseconds since the Unix epoch. */
export function generationAfter(term: number, orderedMs: number): number {
  const byTime = Math.floor((orderedMs - BEGIN_MS) / UNIT_MS);
  return Math.max(generationOf(term) + 1, byTime);
}
