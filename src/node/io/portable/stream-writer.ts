/**
 * Writes to one of Node's sockets without holding more than one copy of a backlog.
 *
 * A stream joins all waiting writes into one, and TLS encrypts a whole write at once. A backlog would therefore take
 * up to three times its size. So a backlog is written in pieces, one at a time.
 */
import type { Socket } from 'node:net';
import { discardLarge } from '#base/bytes.ts';

const PIECE_BYTES = 64 * 1024;
/**
 * A string is the cheaper copy, because V8 starts full collections as buffers are allocated. A write that joins a
 * backlog uses one only up to this size, to keep the heap small.
 */
const STRING_BYTES = 16 * 1024;
/** Heap memory of a write that waits in the stream, besides its bytes. */
const WRITE_BYTES = 128;

type Latin1Slice = (this: Uint8Array, start: number, end: number) => string;
/** A native method of Buffer that works on any Uint8Array. */
const { latin1Slice } = Buffer.prototype as unknown as { readonly latin1Slice: Latin1Slice };

export class StreamWriter {
  readonly #socket: Socket;
  /** Writes since the stream was last empty. */
  #writes = 0;
  /** Size of the copies that are being written in pieces. A copy is freed only after its last piece. */
  #copyBytes = 0;
  #joinsWrites = true;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Bytes that the kernel has not taken yet. */
  get pendingBytes(): number {
    return this.#socket.writableLength;
  }

  /** Memory of those bytes, including Node's plain and encrypted copies of the piece that is being written. */
  get memoryBytes(): number {
    const { pendingBytes } = this;
    if (pendingBytes === 0) return 0;
    const writeBytes = Math.min(this.#writes, pendingBytes) * WRITE_BYTES;
    return (
      Math.max(pendingBytes, this.#copyBytes) + 2 * Math.min(pendingBytes, PIECE_BYTES) + writeBytes
    );
  }

  /** Sends bytes[start, end), which the caller may change afterwards. */
  write(bytes: Uint8Array, start: number, end: number): void {
    const socket = this.#socket;
    const { pendingBytes } = this;
    const length = end - start;
    this.#writes = pendingBytes === 0 ? 1 : this.#writes + 1;
    this.#setJoining(pendingBytes + length <= PIECE_BYTES);
    const maxStringBytes = pendingBytes === 0 ? PIECE_BYTES : STRING_BYTES;
    if (length <= maxStringBytes) socket.write(latin1Slice.call(bytes, start, end), 'latin1');
    else if (length <= PIECE_BYTES) socket.write(Buffer.from(bytes.subarray(start, end)));
    else this.writeOwned(new Uint8Array(bytes.subarray(start, end)));
  }

  /** Sends an array that the caller does not use any more, and frees its buffer afterwards. */
  writeOwned(copy: Uint8Array<ArrayBuffer>): void {
    const { length } = copy;
    this.#setJoining(false);
    this.#copyBytes += length;
    let at = 0;
    for (; length - at > PIECE_BYTES; at += PIECE_BYTES) {
      this.#socket.write(copy.subarray(at, at + PIECE_BYTES));
    }
    this.#socket.write(copy.subarray(at), () => {
      this.#copyBytes -= length;
      discardLarge(copy);
    });
  }

  /** A stream joins writes only if it has the optional method `_writev`. */
  #setJoining(joinsWrites: boolean): void {
    if (joinsWrites === this.#joinsWrites) return;
    this.#joinsWrites = joinsWrites;
    if (joinsWrites) Reflect.deleteProperty(this.#socket, '_writev');
    else Reflect.set(this.#socket, '_writev', null);
  }
}
