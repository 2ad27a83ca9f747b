/**
 * Reads and writes of a socket without the machinery of Node's streams, which at one command a read costs a tenth
 * of all that such a command takes: bytes go to the kernel by the socket's private handle, and what a read brought
 * is handed on before the stream sees it. Everything else (errors, ends, pausing, closing) stays the stream's.
 *
 * Public API has no way to do that. What is private is looked up once, here; where it is missing
 * {@link RawStream.of} gives null, and the streams do the same.
 *
 * Invariants: bytes that the kernel has not taken yet are copies, or were given; after a write `onDrained` follows
 * when the last of them has been taken, unless the socket is closed.
 */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { discardLarge } from '#base/bytes.ts';

/** The part of a TCP handle that is used. */
interface Handle {
  readonly fd: number;
  onread: (this: Handle, arrayBuffer: ArrayBuffer | undefined) => unknown;
  /** What the stream asks before it starts or stops reading. */
  reading: boolean;
  readStart(): number;
  readStop(): number;
  useUserBuffer(buffer: Uint8Array): void;
  writeBuffer(request: WriteRequest, bytes: Uint8Array): number;
}

/** What the kernel is asked with. */
interface WriteRequest {
  oncomplete?: (status: number) => void;
  /** Kept from the garbage collector until it is done. */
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

/** One socket's way around its stream. */
export class RawStream {
  /** Bytes that the kernel has not taken yet. */
  pendingBytes = 0;
  /** Memory of those bytes. A client that never reads can cause very many small writes. */
  memoryBytes = 0;
  readonly #binding: StreamBinding;
  readonly #socket: Socket;
  readonly #handle: Handle;
  /** Good until the socket is destroyed: then it may be that of any file. */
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

  /** False: this Node has not what is needed, and {@link of} gives null for every socket. */
  static get isKnown(): boolean {
    return binding !== null;
  }

  /** null when this socket or this Node has not what is needed. */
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
   * From now on each read of the socket goes into `buffer`, which may be that of many sockets, and `onBytes` is called
   * with the number of its bytes. Pausing the socket does not stop it: {@link pause} does.
   */
  readInto(buffer: Uint8Array, onBytes: (bytes: Uint8Array, count: number) => void): void {
    const { streamBaseState, kReadBytesOrError } = this.#binding;
    const handle = this.#handle;
    const byStream = handle.onread;
    handle.useUserBuffer(buffer);
    handle.onread = (arrayBuffer) => {
      const count = streamBaseState[kReadBytesOrError];
      // Node does not keep the buffer from the garbage collector: this function does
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
    // an error comes as the end of the socket
    handle.readStart();
  }

  /**
   * Sends `bytes` without a copy: they must not change until `onTaken` is called, unless true is returned. TLS takes
   * no other write meanwhile.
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

  /** Sends bytes[start, end), which may be changed afterwards. Not with TLS: they go out as they are. */
  write(bytes: Uint8Array, start: number, end: number): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    const isFirst = this.pendingBytes === 0 && socket.writableLength === 0;
    const rest = isFirst ? start + this.#offer(bytes, start, end) : start;
    if (rest < end) this.writeOwned(new Uint8Array(bytes.subarray(rest, end)));
  }

  /** How many of the bytes the kernel takes at once, from where they lie. */
  #offer(bytes: Uint8Array, start: number, end: number): number {
    try {
      return writeSync(this.#fd, bytes, start, end - start);
    } catch {
      // it has no room; any other error comes again with the write that follows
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

  /** The kernel has not taken all of the bytes; the event loop goes on with them. */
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
