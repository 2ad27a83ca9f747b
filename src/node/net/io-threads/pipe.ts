/**
 * Implements a one-way message pipe between two threads, using a ring buffer in shared memory and flags that request a
 * wake-up.
 *
 * A message is a 16-byte header (a key that identifies the connection, the message kind and the payload length) and a
 * payload padded to a multiple of 16 bytes. A partial read therefore never splits a header, although a payload may
 * arrive in several pieces. A write does not block: the writer keeps the bytes that do not fit, and can choose to wait
 * for space.
 *
 * The threads share four control words. HEAD counts the bytes written and TAIL the bytes read, modulo 2^32. The reader
 * sets ASLEEP when it waits for data, and the writer sets STUCK when it waits for space.
 *
 * No wake-up is lost, because each side stores its own word before it loads the other side's. The reader sets ASLEEP
 * and then reads HEAD again; the writer advances HEAD and then reads ASLEEP. The same holds for STUCK and TAIL.
 */
import { ByteWriter } from '#base/bytes.ts';

/** A power of two, and small enough for the ring to stay in the CPU caches. */
const RING_BYTES = 256 * 1024;
const HEADER_BYTES = 16;

// Indexes of the control words, each on its own cache line.
const HEAD = 0;
const TAIL = 16;
/** 1 if the reader must be woken when HEAD advances. */
const ASLEEP = 32;
/** 1 if the writer must be woken when TAIL advances. */
const STUCK = 48;
const CONTROL_BYTES = 256;

export const PIPE_BYTES = CONTROL_BYTES + RING_BYTES;

/** The staging buffer may be compacted once more than this many of its bytes have been copied to the ring. */
const MAX_PASSED_BYTES = 1024 * 1024;

export class PipeWriter {
  readonly #words: Int32Array;
  readonly #ring: Uint8Array;
  readonly #wake: () => void;
  #head = 0;
  /** Staged messages. The bytes before #passed are already in the ring. */
  readonly #staged = new ByteWriter(RING_BYTES);
  #passed = 0;

  /** `wake` wakes the reader. */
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
   * Copies as many staged bytes into the ring as fit. Returns true if none remain. Otherwise the reader wakes this side
   * when space becomes free.
   */
  flush(): boolean {
    const words = this.#words;
    while (this.stagedBytes > 0) {
      const tail = Atomics.load(words, TAIL);
      const freeSpace = RING_BYTES - ((this.#head - tail) | 0);
      if (freeSpace > 0) {
        this.#move(Math.min(freeSpace, this.stagedBytes));
      } else {
        Atomics.store(words, STUCK, 1);
        if (Atomics.load(words, TAIL) === tail) return false;
      }
    }
    return true;
  }

  /** Blocks this thread until the reader frees space or `timeoutMs` passes. */
  awaitFreeSpace(timeoutMs: number): void {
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
    } else if (this.#passed > MAX_PASSED_BYTES && this.#passed * 2 > staged.length) {
      staged.bytes.copyWithin(0, this.#passed, staged.length);
      staged.length -= this.#passed;
      this.#passed = 0;
    }
    if (Atomics.load(words, ASLEEP) === 1 && Atomics.exchange(words, ASLEEP, 0) === 1) this.#wake();
  }
}

/** Receives the messages of a pipe in order. */
export interface PipeEvents {
  /** bytes[start, end) are the next part of a message and are valid only during the call. `left` more bytes follow. */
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
  /** Messages are copied here, so that handlers receive unshared memory. */
  readonly #taken: Uint8Array<ArrayBuffer>;
  readonly #header: Int32Array;
  #tail = 0;
  /** True if ASLEEP was set and must be cleared. */
  #slept = false;
  // The state of a partially received message.
  #key = 0;
  #kind = 0;
  #left = 0;

  /**
   * `wake` wakes the writer. Messages are read into `scratch`, whose length is a multiple of 16 bytes. Readers on the
   * same thread may share it.
   */
  constructor(memory: SharedArrayBuffer, wake: () => void, scratch: Uint8Array<ArrayBuffer>) {
    this.#words = new Int32Array(memory, 0, CONTROL_BYTES / 4);
    this.#ring = new Uint8Array(memory, CONTROL_BYTES, RING_BYTES);
    this.#wake = wake;
    this.#taken = scratch;
    this.#header = new Int32Array(scratch.buffer);
  }

  /** Reads the available bytes, up to the size of the scratch buffer. Returns false if there were none. */
  read(events: PipeEvents): boolean {
    const words = this.#words;
    if (this.#slept) {
      this.#slept = false;
      Atomics.store(words, ASLEEP, 0);
    }
    const available = (Atomics.load(words, HEAD) - this.#tail) | 0;
    if (available === 0) return false;
    const taken = this.#taken;
    const ring = this.#ring;
    const count = Math.min(available, taken.length);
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
    this.#dispatch(events, count);
    return true;
  }

  /** Asks the writer to wake this side, until the next {@link read}. Returns false if data has already arrived. */
  sleep(): boolean {
    this.#slept = true;
    Atomics.store(this.#words, ASLEEP, 1);
    return Atomics.load(this.#words, HEAD) === this.#tail;
  }

  #dispatch(events: PipeEvents, count: number): void {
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

  /** Delivers the available part of the current message. Returns the offset of the next message. */
  #part(events: PipeEvents, at: number, count: number): number {
    const length = Math.min(this.#left, count - at);
    this.#left -= length;
    events.message(this.#key, this.#kind, this.#taken, at, at + length, this.#left);
    return (at + length + HEADER_BYTES - 1) & -HEADER_BYTES;
  }
}
