/**
 * One way from a thread to another: a run of messages through a ring of shared memory, and a word to wake who sleeps.
 *
 * A message is a header of 16 bytes (a key, a kind, the length of what follows) and bytes, filled up to a multiple of
 * 16. So whatever part of the ring is taken, no header is ever cut in two; what follows it may come in several pieces.
 *
 * The writer never waits: what finds no room stays with it. HEAD and TAIL count bytes since the beginning, modulo 2^32.
 * Nobody sleeps on a message, since both say what they are about to do before they look at what the other has done: the
 * reader sets ASLEEP, then reads HEAD again; the writer moves HEAD, then reads ASLEEP. The same holds for STUCK and
 * TAIL.
 */
import { ByteWriter } from '#base/bytes.ts';

/** Of the ring: small, so that it stays in the processors' caches. A power of two. */
const RING_BYTES = 256 * 1024;
const HEADER_BYTES = 16;

// Words of the control part, each on a cache line of its own.
const HEAD = 0;
const TAIL = 16;
/** 1: the reader is to be woken when HEAD moves. */
const ASLEEP = 32;
/** 1: the writer is to be woken when TAIL moves. */
const STUCK = 48;
const CONTROL_BYTES = 256;

export const PIPE_BYTES = CONTROL_BYTES + RING_BYTES;

/** More is written over at once. */
const MOST_PASSED_BYTES = 1024 * 1024;

export class PipeWriter {
  readonly #words: Int32Array;
  readonly #ring: Uint8Array;
  readonly #wake: () => void;
  #head = 0;
  /** Messages; those before #passed are in the ring. */
  readonly #staged = new ByteWriter(RING_BYTES);
  #passed = 0;

  /** `wake` has the reader look at the pipe. */
  constructor(memory: SharedArrayBuffer, wake: () => void) {
    this.#words = new Int32Array(memory, 0, CONTROL_BYTES / 4);
    this.#ring = new Uint8Array(memory, CONTROL_BYTES, RING_BYTES);
    this.#wake = wake;
  }

  /** Bytes that are not in the ring yet. */
  get stagedBytes(): number {
    return this.#staged.length - this.#passed;
  }

  /** Stages a message with bytes[start, end), which may be changed afterwards. {@link flush} sends it. */
  write(key: number, kind: number, bytes: Uint8Array, start: number, end: number): void {
    const staged = this.#staged;
    staged.uint32(key >>> 0);
    staged.uint32(kind);
    staged.uint32(end - start);
    staged.uint32(0);
    if (start === end) return;
    staged.raw(bytes, start, end);
    const padding = -staged.length & (HEADER_BYTES - 1);
    staged.reserve(padding);
    staged.length += padding;
  }

  /**
   * Moves into the ring what has room there. True: nothing is left; else the reader wakes this side when there is room.
   */
  flush(): boolean {
    const words = this.#words;
    while (this.stagedBytes > 0) {
      const tail = Atomics.load(words, TAIL);
      const room = RING_BYTES - ((this.#head - tail) | 0);
      if (room > 0) {
        this.#move(Math.min(room, this.stagedBytes));
      } else {
        Atomics.store(words, STUCK, 1);
        if (Atomics.load(words, TAIL) === tail) return false;
      }
    }
    return true;
  }

  /** Stops this thread until the reader has made room, or for `timeoutMs`. */
  awaitRoom(timeoutMs: number): void {
    const tail = (this.#head - RING_BYTES) | 0;
    Atomics.wait(this.#words, TAIL, tail, timeoutMs);
  }

  #move(count: number): void {
    const staged = this.#staged;
    const words = this.#words;
    const ring = this.#ring;
    const at = this.#head & (RING_BYTES - 1);
    const first = Math.min(count, RING_BYTES - at);
    const from = this.#passed;
    ring.set(staged.bytes.subarray(from, from + first), at);
    if (first < count) ring.set(staged.bytes.subarray(from + first, from + count), 0);
    this.#head = (this.#head + count) | 0;
    Atomics.store(words, HEAD, this.#head);
    this.#passed += count;
    if (this.#passed === staged.length) {
      staged.clear();
      this.#passed = 0;
    } else if (this.#passed > MOST_PASSED_BYTES && this.#passed * 2 > staged.length) {
      staged.bytes.copyWithin(0, this.#passed, staged.length);
      staged.length -= this.#passed;
      this.#passed = 0;
    }
    if (Atomics.load(words, ASLEEP) === 1 && Atomics.exchange(words, ASLEEP, 0) === 1) this.#wake();
  }
}

/** Hears of the messages of a pipe, in their order. */
export interface PipeEvents {
  /** bytes[start, end) are the next of a message, valid during the call; `left` more come. */
  message(
    key: number,
    kind: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    left: number,
  ): void;
}

export class PipeReader {
  readonly #words: Int32Array;
  readonly #ring: Uint8Array;
  readonly #wake: () => void;
  /** What is taken is read here: handlers are given memory that nobody shares. */
  readonly #taken: Uint8Array<ArrayBuffer>;
  readonly #header: Int32Array;
  #tail = 0;
  /** ASLEEP was set, and is to be taken back. */
  #slept = false;
  // Of a message of which more is to come.
  #key = 0;
  #kind = 0;
  #left = 0;

  /**
   * `wake` has the writer go on. `scratch` is what messages are read into, a multiple of 16 bytes; readers of one
   * thread may share it.
   */
  constructor(memory: SharedArrayBuffer, wake: () => void, scratch: Uint8Array<ArrayBuffer>) {
    this.#words = new Int32Array(memory, 0, CONTROL_BYTES / 4);
    this.#ring = new Uint8Array(memory, CONTROL_BYTES, RING_BYTES);
    this.#wake = wake;
    this.#taken = scratch;
    this.#header = new Int32Array(scratch.buffer);
  }

  /** Takes what is there, up to the size of the scratch memory. False: there was nothing. */
  read(events: PipeEvents): boolean {
    const words = this.#words;
    if (this.#slept) {
      this.#slept = false;
      Atomics.store(words, ASLEEP, 0);
    }
    const there = (Atomics.load(words, HEAD) - this.#tail) | 0;
    if (there === 0) return false;
    const taken = this.#taken;
    const ring = this.#ring;
    const count = Math.min(there, taken.length);
    const at = this.#tail & (RING_BYTES - 1);
    const first = Math.min(count, RING_BYTES - at);
    taken.set(ring.subarray(at, at + first));
    if (first < count) taken.set(ring.subarray(0, count - first), first);
    this.#tail = (this.#tail + count) | 0;
    Atomics.store(words, TAIL, this.#tail);
    if (Atomics.load(words, STUCK) === 1 && Atomics.exchange(words, STUCK, 0) === 1) {
      Atomics.notify(words, TAIL);
      this.#wake();
    }
    this.#tell(events, count);
    return true;
  }

  /** Until the next {@link read} whoever writes wakes this side. False: something has come meanwhile. */
  sleep(): boolean {
    this.#slept = true;
    Atomics.store(this.#words, ASLEEP, 1);
    return Atomics.load(this.#words, HEAD) === this.#tail;
  }

  #tell(events: PipeEvents, count: number): void {
    const taken = this.#taken;
    const header = this.#header;
    let at = 0;
    if (this.#left > 0) at = this.#part(events, at, count);
    while (at < count) {
      const word = at >> 2;
      this.#key = header[word];
      this.#kind = header[word + 1];
      this.#left = header[word + 2];
      at += HEADER_BYTES;
      if (this.#left === 0) events.message(this.#key, this.#kind, taken, at, at, 0);
      else if (at < count) at = this.#part(events, at, count);
    }
  }

  /** Tells of as much of the message as is there; returns where the next begins. */
  #part(events: PipeEvents, at: number, count: number): number {
    const length = Math.min(this.#left, count - at);
    this.#left -= length;
    events.message(this.#key, this.#kind, this.#taken, at, at + length, this.#left);
    return (at + length + HEADER_BYTES - 1) & -HEADER_BYTES;
  }
}
