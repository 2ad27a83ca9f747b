/** Bounds the length of a step and the memory of a result. */
import { withCause } from '#protocol/resp/memory-causes.ts';
import { SearchError } from './errors.ts';

/** The values may change at any time. */
export interface SearchLimits {
  /** The limit on the keys, values and indexes in memory; 0 for none. */
  readonly residentLimitBytes: number;
  /** The memory that the rows of one query may use. */
  readonly resultBytes: number;
  /** The work units in a step. */
  readonly stepUnits?: number | undefined;
}

/** The maximum of LIMIT's offset and count, and of KNN's k. */
export const MAX_RESULTS = 1_000_000;
/** The number of bytes that one work unit copies or converts. */
export const BYTES_PER_UNIT = 32;
/** The cost of reading a cold document from a fast disk, which blocks the thread for a whole step. */
export const LOAD_UNITS = 1000;
const STEP_UNITS = 1000;
const MAX_BOUNDED_UNITS = 200_000;

export interface Budgets {
  readonly budget: StepBudget;
  readonly memory: MemoryBudget;
}

/** Counts work in units of about a quarter of a microsecond. */
export class StepBudget {
  readonly #stepUnits: number;
  #spent = 0;
  #bounded = 0;

  constructor(stepUnits = STEP_UNITS) {
    this.#stepUnits = stepUnits;
  }

  charge(units: number): void {
    this.#spent += units;
  }

  /** Charges work on one document or row, which cannot pause. Throws if there is too much since {@link spend}. */
  chargeBounded(units: number): void {
    this.#spent += units;
    this.#bounded += units;
    if (this.#bounded <= MAX_BOUNDED_UNITS) return;
    throw new SearchError(
      'ERR query needs too much work for one document; use fewer patterns, phrases or groups',
    );
  }

  /** Charges the units. Returns true if the caller must yield. */
  spend(units: number): boolean {
    this.#bounded = 0;
    this.#spent += units;
    if (this.#spent < this.#stepUnits) return false;
    this.#spent = 0;
    return true;
  }
}

export class MemoryBudget {
  leftBytes: number;

  constructor(maxBytes: number) {
    this.leftBytes = maxBytes;
  }

  reserve(bytes: number): void {
    this.leftBytes -= bytes;
    if (this.leftBytes < 0) throw resultTooLarge();
  }

  release(bytes: number): void {
    this.leftBytes += bytes;
  }
}

/** Counts what one structure reserves from a budget, so that it can be released at once. */
export class MemoryShare {
  readonly #budget: MemoryBudget;
  #bytes = 0;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  reserve(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.reserve(bytes);
  }

  releaseAll(): void {
    this.#budget.release(this.#bytes);
    this.#bytes = 0;
  }
}

export function resultTooLarge(): SearchError {
  return new SearchError(
    withCause(
      'search_results',
      'ERR search result is too large; request fewer rows, groups or fields, or a lower offset',
    ),
  );
}
