/** The limits that bound the time, stack and heap of one JSON operation. */
import { JSON_ERRORS, JsonError } from './errors.ts';

/** The number of arrays and objects that may be nested in each other. */
export const MAX_DEPTH = 128;
export const MAX_DOCUMENT_BYTES = 64 * 1024 * 1024;
export const MAX_MEMBERS = 1_000_000;
export const MAX_NUMBER_BYTES = 1024;
/** Applies to the matches of one path, and to the changes of one command. Both are objects on the heap. */
export const MAX_MATCHES = 100_000;
export const MAX_ANCESTORS = 250_000;
export const MAX_PATCHES = 200_000;

/** The cost of visiting one value, in the units of {@link Budget}. */
export const VISIT_COST = 24;
const MAX_WORK = 6 * MAX_DOCUMENT_BYTES;

/** Returns the work that one command may do on a member with this size limit for documents. */
export function workLimit(documentBytes: number): number {
  return Math.floor(MAX_WORK * Math.max(1 / 4, documentBytes / MAX_DOCUMENT_BYTES));
}

export function checkLimit(subject: string, value: number, most: number): void {
  if (value > most) throw new JsonError(JSON_ERRORS.limit(subject, most));
}

export function checkDepth(depth: number): void {
  checkLimit('the nesting depth of the document', depth, MAX_DEPTH);
}

export function checkMembers(count: number): void {
  checkLimit('the number of members of an object', count, MAX_MEMBERS);
}

export function checkSize(bytes: number, maxBytes: number): void {
  checkLimit('the size of the document in bytes', bytes, maxBytes);
}

/** Counts the work of one command. One unit is about the time to scan one byte. */
export class Budget {
  #left: number;

  constructor(units = MAX_WORK) {
    this.#left = units;
  }

  charge(units: number): void {
    this.#left -= units;
    if (this.#left < 0) throw new JsonError(JSON_ERRORS.work);
  }
}
