/**
 * Allocates memory for the payloads of cached log entries. Payloads are allocated and freed in log order, so they can
 * share one buffer. A separate buffer for each would create short-lived off-heap garbage, which makes the garbage
 * collector run far more often than the heap requires.
 *
 * Payloads are stored in spans, which are short runs of consecutive payloads. Each new span starts in the first free
 * gap of the buffer that is large enough. While few payloads are live, only the front of the buffer is therefore
 * touched: the rest uses no physical memory, and the front stays in the CPU cache.
 *
 * Invariants: live payloads do not overlap and are freed in the order in which they were added. A payload that does not
 * fit gets its own buffer, so `put` never fails.
 */
import { invariant } from '#base/invariant.ts';

/** A span accepts no more payloads once it has used this fraction of the buffer. */
const SPAN_PART = 1 / 64;
/** Gaps below this fraction of the buffer are skipped, which keeps the number of spans low even for tiny payloads. */
const GAP_PART = 1 / 512;

/** Live payloads without a gap between them: bytes[start, end). */
interface Span {
  start: number;
  end: number;
}

export class PayloadPool {
  readonly #bytes: Uint8Array;
  /** The oldest first; none is empty. */
  readonly #spans: Span[] = [];
  /** For the newest span: the end of its gap, and the offset at which it is full. */
  #gapEnd = 0;
  #fullAt = 0;

  /** @param capacity the buffer size in bytes. With 0, every payload gets its own buffer. */
  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
  }

  /** Returns a copy of `payload` that stays valid until it is freed. */
  put(payload: Uint8Array): Uint8Array {
    const span = this.#spanFor(payload.length);
    if (span === null) return new Uint8Array(payload);
    const at = span.end;
    span.end += payload.length;
    this.#bytes.set(payload, at);
    return this.#bytes.subarray(at, span.end);
  }

  /**
   * Frees the oldest live payload returned by `put`. It must not be accessed afterward. A payload from an earlier pool
   * that this one replaced is also accepted, and does not affect this pool.
   */
  free(oldest: Uint8Array): void {
    const { buffer } = oldest;
    if (buffer !== this.#bytes.buffer) {
      // Release a dedicated buffer immediately, because an idle process may not collect garbage for hours.
      const isWhole = oldest.length > 0 && oldest.length === buffer.byteLength;
      if (isWhole && buffer instanceof ArrayBuffer) buffer.transfer(0);
      return;
    }
    const span = this.#spans.at(0);
    invariant(span?.start === oldest.byteOffset, 'payloads must be freed oldest first');
    span.start += oldest.length;
    if (span.start === span.end) this.#spans.shift();
  }

  /** Returns a span that can be extended by `length` bytes, or null if there is no space. */
  #spanFor(length: number): Span | null {
    if (length === 0) return null;
    const newest = this.#spans.at(-1);
    const canExtend = newest !== undefined && newest.end < this.#fullAt;
    return canExtend && newest.end + length <= this.#gapEnd ? newest : this.#beginSpan(length);
  }

  #beginSpan(length: number): Span | null {
    const capacity = this.#bytes.length;
    const wanted = Math.max(length, capacity * GAP_PART);
    let start = 0;
    let gapEnd = capacity;
    for (const span of this.#spans.toSorted((a, b) => a.start - b.start)) {
      if (span.start - start >= wanted) {
        gapEnd = span.start;
        break;
      }
      start = span.end;
    }
    if (gapEnd - start < wanted) return null;
    this.#gapEnd = gapEnd;
    this.#fullAt = start + Math.ceil(capacity * SPAN_PART);
    const span = { start, end: start };
    this.#spans.push(span);
    return span;
  }
}
