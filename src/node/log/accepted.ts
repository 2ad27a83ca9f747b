/**
 * Tracks the state that the log will have once all accepted write requests are durable, and validates each new request
 * against it. An index gap or a decreasing term is a bug and must be caught before it reaches the disk.
 */
import { invariant } from '#base/invariant.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { LogIndex } from './log-index.ts';
import { TermRuns } from './term-runs.ts';

/** Describes the entries that a request removes from the end of the log. */
export interface Truncation {
  readonly from: number;
  /** The term of the entry before `from`. */
  readonly termBefore: number;
}

export class AcceptedLog {
  #term: number;
  #firstIndex: number;
  #lastIndex: number;
  #lastTerm: number;
  #terms: TermRuns;

  /**
   * @param term the term of the latest hard state
   * @param index the index of the log on disk
   */
  constructor(term: number, index: LogIndex) {
    this.#term = term;
    this.#firstIndex = index.firstIndex;
    this.#lastIndex = index.lastIndex;
    this.#lastTerm = index.lastTerm;
    this.#terms = new TermRuns(index.terms.termBefore);
    for (const run of index.terms.runs) this.#terms.append(run.from, run.term);
  }

  /** Validates and records a request. Returns its truncation, or null if it removes no entries. */
  accept(request: Persist, maxPayloadBytes: number): Truncation | null {
    const { hardState, restart, truncateFrom, entries } = request;
    if (hardState !== null) {
      invariant(hardState.term >= this.#term, 'the term must not decrease');
      this.#term = hardState.term;
    }
    if (restart !== null) {
      invariant(
        restart.term <= this.#term,
        'the term of a snapshot must not exceed the hard state term',
      );
      this.#terms = new TermRuns(restart.term);
      this.#firstIndex = restart.index + 1;
      this.#lastIndex = restart.index;
      this.#lastTerm = restart.term;
    }
    let truncation: Truncation | null = null;
    if (truncateFrom !== null && truncateFrom <= this.#lastIndex) {
      invariant(
        truncateFrom >= this.#firstIndex,
        'a truncation must not start before the first log index',
      );
      truncation = { from: truncateFrom, termBefore: this.#terms.termAt(truncateFrom - 1) };
      this.#terms.truncate(truncation.from, truncation.termBefore);
      this.#lastIndex = truncateFrom - 1;
      this.#lastTerm = truncation.termBefore;
    }
    for (const entry of entries) {
      invariant(entry.index === this.#lastIndex + 1, 'entries must follow the log without a gap');
      invariant(entry.term >= this.#lastTerm, 'entry terms must not decrease');
      invariant(
        entry.term <= this.#term,
        'the term of an entry must not exceed the hard state term',
      );
      invariant(entry.payload.length <= maxPayloadBytes, 'an entry must fit in a segment');
      this.#terms.append(entry.index, entry.term);
      this.#lastIndex = entry.index;
      this.#lastTerm = entry.term;
    }
    return truncation;
  }

  /** Forgets entries below `firstIndex`. */
  dropBefore(firstIndex: number): void {
    // After a restart record that is not durable yet, the accepted log starts later than the log on disk.
    if (firstIndex <= this.#firstIndex) return;
    this.#firstIndex = firstIndex;
    this.#terms.dropBefore(firstIndex, this.#lastIndex);
  }
}
