/** Compares, measures and writes the values in results. */
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { formatNumber, parseNumber } from '#engine/search/text/numbers.ts';

/** Null is a missing value. Strings hold one byte per character. */
export type Value = string | number | null | readonly Value[];
/** A value in a result, in which long byte strings may stay outside the JavaScript heap. */
export type Cell = Value | Uint8Array | readonly Cell[];

/** The approximate heap memory of a value apart from its bytes. */
export const VALUE_BYTES = 32;

export function sizeOf(cell: Cell): number {
  if (cell === null || typeof cell === 'number') return VALUE_BYTES;
  if (typeof cell === 'string' || cell instanceof Uint8Array) return VALUE_BYTES + cell.length;
  let bytes = VALUE_BYTES;
  for (const element of cell) bytes += sizeOf(element);
  return bytes;
}

/** Returns NaN for a value that is not numeric. */
export function toNumber(value: Value): number {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? parseNumber(value) : Number.NaN;
}

export function toText(value: Value): string {
  if (typeof value === 'number') return formatNumber(value);
  return typeof value === 'string' ? value : (value?.map(toText).join(',') ?? '');
}

/** Returns a string that is equal only for equal values. */
export function identityOf(value: Value): string {
  if (typeof value === 'string') return `${value.length}:${value}`;
  if (value === null || typeof value === 'number') return String(value);
  return `[${value.map(identityOf).join(',')}]`;
}

/** Orders numbers before strings. Missing values and NaN come last in both directions. */
export function compareValues(a: Value, b: Value, isDescending = false): number {
  if (a === b) return 0;
  const lacksA = a === null || Number.isNaN(a);
  const lacksB = b === null || Number.isNaN(b);
  if (lacksA || lacksB) return Number(lacksA) - Number(lacksB);
  return isDescending ? comparePresent(b, a) : comparePresent(a, b);
}

function comparePresent(a: Value, b: Value): number {
  if (typeof a === 'number') return typeof b === 'number' ? a - b : -1;
  if (typeof b === 'number') return 1;
  const textA = toText(a);
  const textB = toText(b);
  return textA < textB ? -1 : Number(textA !== textB);
}

export function writeCell(reply: ReplyWriter, cell: Cell): void {
  if (cell === null) reply.null();
  else if (typeof cell !== 'object') reply.bulkLatin1(toText(cell));
  else if (cell instanceof Uint8Array) reply.bulk(cell);
  else {
    reply.array(cell.length);
    for (const element of cell) writeCell(reply, element);
  }
}
