/**
 * Provides a fast path for socket reads and writes that bypasses Node's streams, which account for a tenth of the cost
 * of an unpipelined command. Writes go to the kernel through the socket's private handle, and reads are delivered
 * before the stream sees them. The stream still handles errors, end of input and closing.
 *
 * Node has no public API for this. The private API is looked up once, here. If it is missing, {@link RawStream.of}
 * returns null and callers use the stream.
 *
 * Invariants: bytes that the kernel has not accepted yet do not change, because `write` copies them and the callers of
 * `give` and `writeOwned` leave them alone. If `write` or `writeOwned` leaves bytes waiting, `onDrained` is called once
 * the kernel has accepted the last of them, unless the socket is closed.
 */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { discardLarge } from '#base/bytes.ts';

/** The part of a TCP handle that is used. */
interface Handle {
  readonly fd: number;
  onread: (this: Handle, arrayBuffer: ArrayBuffer | undefined) => unknown;
  /** The stream checks this flag before it starts or stops reading. */
  reading: boolean;
  readStart(): number;
  readStop(): number;
  useUserBuffer(buffer: Uint8Array): void;
  writeBuffer(request: WriteRequest, bytes: Uint8Array): number;
}

/** A libuv write request. */
interface WriteRequest {
  oncomplete?: (status: number) => void;
  /** Keeps the bytes alive until the write completes. */
  buffer?: Uint8Array | undefined;
}

interface StreamBinding {
  readonly WriteWrap: new () => WriteRequest;
  /** Results of the last call, by the two indices below. */
  readonly streamBaseState: Int32Array;
  readonly kReadBytesOrError: number;
  readonly kLastWriteWasAsync: number;
}

function findBinding(): StreamBinding | null {
  try {
    const bindings = process as unknown as { binding(name: string): Partial<StreamBinding> };
    const found = bindings.binding('stream_wrap');
    const complete =
      typeof found.WriteWrap === 'function' &&
      found.streamBaseState !== undefined &&
      typeof found.kReadBytesOrError === 'number' &&
      typeof found.kLastWriteWasAsync === 'number';
    return complete ? (found as StreamBinding) : null;
  } catch {
    return null;
  }
}

const binding = findBinding();

/** Memory of a write that waits for the kernel, besides its bytes: the request, its buffer object and its callbacks. */
export const PENDING_WRITE_BYTES = 1024;

/** The fast path of one socket. */
export class RawStream {
  /** Bytes that the kernel has not taken yet. */
  pendingBytes = 0;
  /** Memory of those bytes. A client that never reads can cause very many small writes. */
  memoryBytes = 0;
  readonly #binding: StreamBinding;
  readonly #socket: Socket;
  readonly #handle: Handle;
  /** Valid only until the socket is destroyed; the descriptor may then be reused for any file. */
  readonly #fd: number;
  readonly #onDrained: () => void;

  /** Use {@link RawStream.of}. */
  private constructor(found: StreamBinding, socket: Socket, handle: Handle, onDrained: () => void) {
    this.#binding = found;
    this.#socket = socket;
    this.#handle = handle;
    this.#fd = handle.fd;
    this.#onDrained = onDrained;
  }

  /** False if this Node version lacks the private API, in which case {@link of} always returns null. */
  static get isKnown(): boolean {
    return binding !== null;
  }

  /** Returns null if the socket or this Node version lacks the private API. */
  static of(socket: Socket, onDrained: () => void): RawStream | null {
    const handle = (socket as unknown as { _handle?: Partial<Handle> | null })._handle;
    if (binding === null || !handle) return null;
    const complete =
      typeof handle.fd === 'number' &&
      typeof handle.writeBuffer === 'function' &&
      typeof handle.useUserBuffer === 'function' &&
      typeof handle.readStart === 'function' &&
      typeof handle.readStop === 'function' &&
      typeof handle.onread === 'function';
    return complete ? new RawStream(binding, socket, handle as Handle, onDrained) : null;
  }

  /**
   * Directs all future reads into `buffer`, which many sockets may share, and calls `onBytes` with the byte count. Use
   * {@link pause} to stop reading; pausing the socket has no effect.
   */
  readInto(buffer: Uint8Array, onBytes: (bytes: Uint8Array, count: number) => void): void {
    const { streamBaseState, kReadBytesOrError } = this.#binding;
    const handle = this.#handle;
    const byStream = handle.onread;
    handle.useUserBuffer(buffer);
    handle.onread = (arrayBuffer) => {
      const count = streamBaseState[kReadBytesOrError];
      // Node does not keep `buffer` alive; this closure does.
      return count > 0 ? onBytes(buffer, count) : byStream.call(handle, arrayBuffer);
    };
  }

  pause(): void {
    const handle = this.#handle;
    if (!handle.reading || this.#socket.destroyed) return;
    handle.reading = false;
    handle.readStop();
  }

  resume(): void {
    const handle = this.#handle;
    if (handle.reading || this.#socket.destroyed) return;
    handle.reading = true;
    // An error surfaces as the end of the socket.
    handle.readStart();
  }

  /**
   * Sends `bytes` without copying. Returns true if the write finished immediately; otherwise `bytes` must not change
   * until `onTaken` is called. With TLS, no other write may start meanwhile.
   */
  give(bytes: Uint8Array, onTaken: () => void): boolean {
    const found = this.#binding;
    const request = new found.WriteWrap();
    request.buffer = bytes;
    const status = this.#handle.writeBuffer(request, bytes);
    if (status !== 0) this.#socket.destroy();
    if (status !== 0 || found.streamBaseState[found.kLastWriteWasAsync] === 0) return true;
    this.#await(request, bytes.length, onTaken);
    return false;
  }

  /**
   * Sends bytes[start, end), which the caller may change afterwards. Do not use it with TLS, because it bypasses
   * encryption.
   */
  write(bytes: Uint8Array, start: number, end: number): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    const isFirst = this.pendingBytes === 0 && socket.writableLength === 0;
    const rest = isFirst ? start + this.#offer(bytes, start, end) : start;
    if (rest < end) this.writeOwned(new Uint8Array(bytes.subarray(rest, end)));
  }

  /** Writes synchronously without copying, and returns the number of bytes that the kernel accepted. */
  #offer(bytes: Uint8Array, start: number, end: number): number {
    try {
      return writeSync(this.#fd, bytes, start, end - start);
    } catch {
      // The socket buffer is full. Any other error recurs in the following write.
      return 0;
    }
  }

  /** Sends an array that the caller does not use any more, and frees its buffer afterwards. */
  writeOwned(copy: Uint8Array<ArrayBuffer>): void {
    if (this.#socket.destroyed) return;
    const onTaken = (): void => {
      discardLarge(copy);
      if (this.pendingBytes === 0 && !this.#socket.destroyed) this.#onDrained();
    };
    if (this.give(copy, onTaken)) discardLarge(copy);
  }

  /** Tracks a write that the kernel has not fully accepted, until the event loop completes it. */
  #await(request: WriteRequest, bytes: number, onTaken: () => void): void {
    this.pendingBytes += bytes;
    this.memoryBytes += bytes + PENDING_WRITE_BYTES;
    request.oncomplete = (status) => {
      this.pendingBytes -= bytes;
      this.memoryBytes -= bytes + PENDING_WRITE_BYTES;
      if (status !== 0) this.#socket.destroy();
      onTaken();
    };
  }
}
