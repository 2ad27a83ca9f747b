/**
 * Queues the output of a stream that the kernel has not taken yet. Small writes share a chunk, because a client that
 * never reads can cause very many of them.
 */
import { discardLarge, type SharedBytes } from '#base/bytes.ts';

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
  #unsharedBytes = 0;
  /** The sources of the shared chunks, in order. */
  readonly #shared: SharedBytes[] = [];
  #last: Chunk | null = null;

  /** A chunk counts in full until its last byte is sent. */
  get memoryBytes(): number {
    let sum = this.#unsharedBytes;
    for (const { bytes, holders } of this.#shared) sum += Math.ceil(bytes.length / holders);
    return sum;
  }

  /** Appends the bytes from `start` on without copying. */
  share(shared: SharedBytes, start: number): void {
    const { bytes } = shared;
    this.add(bytes, start, bytes.length, false);
    this.#unsharedBytes -= bytes.length;
    this.#shared.push(shared);
    shared.holders++;
  }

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
    this.#unsharedBytes += bytes.length + CHUNK_OVERHEAD_BYTES;
  }

  /** Removes the bytes before `index` from `chunk`, which must be the first. */
  advance(chunk: Chunk, index: number): void {
    this.pendingBytes -= index - chunk.start;
    chunk.start = index;
    if (index < chunk.end) return;
    this.first = chunk.next;
    if (chunk.next === null) this.#last = null;
    const shared = this.#shared.at(0)?.bytes === chunk.bytes ? this.#shared.shift() : undefined;
    if (shared !== undefined) shared.holders--;
    this.#unsharedBytes -= (shared === undefined ? chunk.bytes.length : 0) + CHUNK_OVERHEAD_BYTES;
    if (chunk.isOwned) discardLarge(chunk.bytes as Uint8Array<ArrayBuffer>);
  }

  clear(): void {
    while (this.first !== null) this.advance(this.first, this.first.end);
  }
}
