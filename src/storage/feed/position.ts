/**
 * Identifies a committed log entry for a reader of the change feed. Index and term are not enough, because cloned or
 * rolled-back volumes reuse both.
 */

export interface Position {
  readonly index: number;
  readonly term: number;
  /** The XXH32 of the entry's frame (`frames.ts`). */
  readonly checksum: number;
}

/** The position before the first entry of a shard that started empty. */
export const ORIGIN: Position = { index: 0, term: 0, checksum: 0 };

export function samePosition(a: Position, b: Position): boolean {
  return a.index === b.index && a.term === b.term && a.checksum === b.checksum;
}

export function isPosition(value: unknown): value is Position {
  if (typeof value !== 'object' || value === null) return false;
  const { index, term, checksum } = value as Position;
  return [index, term, checksum].every((field) => Number.isSafeInteger(field) && field >= 0);
}
