/**
 * PayloadPool: memory for the payloads of the entries that are kept in memory. They come and go in the order of the
 * log, so one buffer serves them all. A buffer of its own for each would be garbage soon, outside of the collector's
 * heap, where it makes the collector run far more often than the heap needs.
 *
 * Payloads follow each other in spans, and each span begins in the lowest gap. So while little lives only the front of
 * the buffer is ever touched: the rest takes no memory, and the front stays in the processor's cache.
 *
 * Invariants: live payloads do not overlap and are freed in the order in which they were put; a payload that
 * finds no room gets a buffer of its own, so `put` never fails.
 */
import { invariant } from '#base/invariant.ts';

/** A span takes no more payloads when it has had this part of the buffer. */
const SPAN_PART = 1 / 64;
/** A smaller gap than this part is left alone: spans stay few, however small payloads are. */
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
  /** Of the newest span: where its gap ends, and from where on it has had enough. */
  #gapEnd = 0;
  #fullAt = 0;

  /** @param capacity bytes; 0: every payload gets a buffer of its own. */
  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
  }

  /** A copy of `payload` that stays as it is until it is freed. */
  put(payload: Uint8Array): Uint8Array {
    const span = this.#spanFor(payload.length);
    if (span === null) return new Uint8Array(payload);
    const at = span.end;
    span.end += payload.length;
    this.#bytes.set(payload, at);
    return this.#bytes.subarray(at, span.end);
  }

  /**
   * The oldest of all payloads that `put` gave and that were not freed yet is needed, or looked at, no more. One of
   * a pool that this has taken the place of may be given as well: nothing happens.
   */
  free(oldest: Uint8Array): void {
    const { buffer } = oldest;
    if (buffer !== this.#bytes.buffer) {
      // its own buffer is given back at once: an idle process may not collect garbage for hours
      const isWhole = oldest.length > 0 && oldest.length === buffer.byteLength;
      if (isWhole && buffer instanceof ArrayBuffer) buffer.transfer(0);
      return;
    }
    const span = this.#spans.at(0);
    invariant(span?.start === oldest.byteOffset, 'what is freed is the oldest that was put');
    span.start += oldest.length;
    if (span.start === span.end) this.#spans.shift();
  }

  /** The span at whose end `length` bytes can go; null when there is no room. */
  #spanFor(length: number): Span | null {
    if (length === 0) return null;
    const newest = this.#spans.at(-1);
    const goesOn = newest !== undefined && newest.end < this.#fullAt;
    return goesOn && newest.end + length <= this.#gapEnd ? newest : this.#beginSpan(length);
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
