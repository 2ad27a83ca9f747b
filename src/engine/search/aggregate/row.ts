/** Defines the rows of FT.AGGREGATE. The pipeline assigns a column to each property name. */
import type { Value } from '#engine/search/results/values.ts';

export type Row = Value[];

/** Orders rows that are otherwise equal: the key at first, and later the rank from the previous stage. */
export const ORDER_COLUMN = 0;
/** The names and values that `LOAD *` has read, alternating; otherwise null. */
export const ALL_FIELDS_COLUMN = 1;
export const FIRST_NAMED_COLUMN = 2;

export function emptyRow(order: Value, width: number): Row {
  const row: Row = [order];
  while (row.length < width) row.push(null);
  return row;
}
