/** The limits that bound the time, stack and heap of one JSON operation. */
import { JSON_ERRORS, JsonBudgetError, JsonError } from './errors.ts';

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
/** Enough to parse, format or filter a document of ordinary records. */
const WORK_PER_BYTE = 5;
/** The work that any command may do: about 200 ms. */
export const COMMAND_WORK = WORK_PER_BYTE * 16 * 1024 * 1024;
const MAX_WORK = WORK_PER_BYTE * MAX_DOCUMENT_BYTES;

export function checkLimit(subject: string, value: number, most: number): void {
  if (value > most) throw new JsonError(JSON_ERRORS.limit(subject, most));
}

/** Like {@link checkLimit}, for a limit on the amount of data instead of its syntax. */
export function checkAmount(subject: string, value: number, most: number): void {
  if (value > most) throw new JsonBudgetError(JSON_ERRORS.limit(subject, most));
}

export function checkDepth(depth: number): void {
  checkLimit('the nesting depth of the document', depth, MAX_DEPTH);
}

export function checkMembers(count: number): void {
  checkAmount('the number of members of an object', count, MAX_MEMBERS);
}

export function checkSize(bytes: number, maxBytes: number): void {
  checkAmount('the size of the document in bytes', bytes, maxBytes);
}

/** Counts the work of one command. One unit is about the time to scan one byte. */
export class Budget {
  #limit: number;
  #left: number;

  constructor(units = MAX_WORK) {
    this.#limit = units;
    this.#left = units;
  }

  /** Raises the limit if a document of this size needs more. Several documents do not add up. */
  allowDocument(bytes: number): void {
    const extra = Math.max(0, Math.min(MAX_WORK, WORK_PER_BYTE * bytes) - this.#limit);
    this.#limit += extra;
    this.#left += extra;
  }

  charge(units: number): void {
    this.#left -= units;
    if (this.#left < 0) throw new JsonBudgetError(JSON_ERRORS.work);
  }
}
