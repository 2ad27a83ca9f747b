/**
 * The in-memory index of the log on disk: first and last index, terms, and the positions of entries in the segment
 * files. It is updated from the content of each disk write (a batch in ./FORMAT.md) once that write is durable, both
 * during recovery and while appending.
 */
import type { RecordVisitor } from './format.ts';
import { PositionIndex } from './position-index.ts';
import { TermRuns } from './term-runs.ts';

/** The entries of the log that are in one segment. */
export interface SegmentSpan {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export class LogIndex implements RecordVisitor {
  /** The index of the oldest retained entry, or lastIndex + 1 if the log is empty. */
  firstIndex: number;
  lastIndex: number;
  lastTerm: number;
  terms: TermRuns;
  /** Counts the truncations and restarts, after which an index can name another entry. */
  revision = 0;
  readonly positions = new PositionIndex();
  #ordinal = 0;
  #shift = 0;
  #batchAt = 0;
  #batchEnd = 0;

  /**
   * @param baseIndex the index of the last entry dropped from the head, or 0
   * @param baseTerm the term of that entry
   */
  constructor(baseIndex: number, baseTerm: number) {
    this.firstIndex = baseIndex + 1;
    this.lastIndex = baseIndex;
    this.lastTerm = baseTerm;
    this.terms = new TermRuns(baseTerm);
  }

  /**
   * Sets the location of the records visited next: segment `ordinal`, in the batch of `length` bytes at file offset
   * `batchAt`. A file offset is the array offset plus `shift`.
   */
  startBatch(ordinal: number, shift: number, batchAt: number, length: number): void {
    this.#ordinal = ordinal;
    this.#shift = shift;
    this.#batchAt = batchAt;
    this.#batchEnd = batchAt + length;
  }

  entry(index: number, term: number, _kind: number, recordAt: number): void {
    const at = recordAt + this.#shift;
    this.positions.append(index, this.#ordinal, at, this.#batchAt, this.#batchEnd);
    this.terms.append(index, term);
    this.lastIndex = index;
    this.lastTerm = term;
  }

  truncate(from: number, termBefore: number): void {
    if (from > this.lastIndex) return;
    this.revision++;
    this.positions.truncate(from);
    this.terms.truncate(from, termBefore);
    this.lastIndex = from - 1;
    this.lastTerm = termBefore;
    // The dropped head extended beyond `from`, so the log now starts at `from`.
    if (from < this.firstIndex) this.firstIndex = from;
  }

  restart(index: number, term: number): void {
    this.revision++;
    this.positions.clear();
    this.terms = new TermRuns(term);
    this.firstIndex = index + 1;
    this.lastIndex = index;
    this.lastTerm = term;
  }

  /** Ordinal of the oldest segment with an entry >= index; `tail` when there is none. */
  segmentOf(index: number, tail: number): number {
    if (index > this.lastIndex) return tail;
    return this.positions.ordinalOf(Math.max(index, this.firstIndex));
  }

  /** Returns null if the log has no entry in segment `ordinal`. */
  spanOf(ordinal: number): SegmentSpan | null {
    const end = this.lastIndex + 1;
    const firstIndex = this.positions.firstIndexFrom(ordinal) ?? end;
    const lastIndex = (this.positions.firstIndexFrom(ordinal + 1) ?? end) - 1;
    if (lastIndex < firstIndex) return null;
    return { firstIndex, lastIndex, lastTerm: this.terms.termAt(lastIndex) };
  }

  /** Forgets the entries in segments before `ordinal`. */
  dropSegments(ordinal: number): void {
    this.positions.dropSegments(ordinal);
    // The first entry of each segment always has an index point.
    this.firstIndex = this.positions.point(0)?.index ?? this.lastIndex + 1;
    this.terms.dropBefore(this.firstIndex, this.lastIndex);
  }
}
