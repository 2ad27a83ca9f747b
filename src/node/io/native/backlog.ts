/**
 * Queues the output of a stream that the kernel has not taken yet. Small writes share a chunk, because a client that
 * never reads can cause very many of them.
 */
import { discardLarge } from '#base/bytes.ts';

const SHARED_CHUNK_BYTES = 16 * 1024;
/** The heap memory of a chunk besides its bytes. */
const CHUNK_OVERHEAD_BYTES = 256;

export interface Chunk {
  readonly bytes: Uint8Array;
  /** bytes[start, end) are not sent yet. */
  start: number;
  end: number;
  /** False if the bytes were lent. */
  readonly isOwned: boolean;
  next: Chunk | null;
}

export class Backlog {
  first: Chunk | null = null;
  pendingBytes = 0;
  /** A chunk counts in full until its last byte is sent. */
  memoryBytes = 0;
  #last: Chunk | null = null;

  /** Appends a copy of bytes[start, end). */
  copy(bytes: Uint8Array, start: number, end: number): void {
    const last = this.#last;
    let at = start;
    if (last?.isOwned === true) {
      at = Math.min(end, start + last.bytes.length - last.end);
      last.bytes.set(bytes.subarray(start, at), last.end);
      last.end += at - start;
      this.pendingBytes += at - start;
    }
    if (at === end) return;
    const copy = new Uint8Array(Math.max(end - at, SHARED_CHUNK_BYTES));
    copy.set(bytes.subarray(at, end));
    this.add(copy, 0, end - at, true);
  }

  /** Appends bytes[start, end) without copying. An owned array is filled up by later copies, and freed at the end. */
  add(bytes: Uint8Array, start: number, end: number, isOwned: boolean): void {
    const chunk: Chunk = { bytes, start, end, isOwned, next: null };
    if (this.#last === null) this.first = chunk;
    else this.#last.next = chunk;
    this.#last = chunk;
    this.pendingBytes += end - start;
    this.memoryBytes += bytes.length + CHUNK_OVERHEAD_BYTES;
  }

  /** Removes the bytes before `index` from `chunk`, which must be the first. */
  advance(chunk: Chunk, index: number): void {
    this.pendingBytes -= index - chunk.start;
    chunk.start = index;
    if (index < chunk.end) return;
    this.first = chunk.next;
    if (chunk.next === null) this.#last = null;
    this.memoryBytes -= chunk.bytes.length + CHUNK_OVERHEAD_BYTES;
    if (chunk.isOwned) discardLarge(chunk.bytes as Uint8Array<ArrayBuffer>);
  }

  clear(): void {
    while (this.first !== null) this.advance(this.first, this.first.end);
  }
}
