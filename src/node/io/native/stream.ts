/**
 * Implements a stream on a socket of the native I/O module. Output goes to the kernel at once, without a copy or an
 * allocation. Only what the kernel does not take is queued.
 *
 * Invariant: `#backlog` is null unless the socket is blocked, and the module then reports when it is writable.
 */
import { X509Certificate } from 'node:crypto';
import { discardLarge, type SharedBytes } from '#base/bytes.ts';
import {
  type Endpoint,
  IGNORE_STREAM,
  type Stream,
  type StreamHandler,
  UNKNOWN_ENDPOINT,
} from '#node/io/transport.ts';
import { Backlog } from '#node/io/backlog.ts';
import {
  ALL_SENT,
  type Binding,
  DESCRIPTOR_MASK,
  EVENT,
  SOCKET_FAILED,
  systemError,
} from './binding.ts';
import type { EventTarget, NativeModule } from './module.ts';

const NOTHING = new Uint8Array(0);
/** The kernel queues about this much for a blocked socket (c/address.c), which counts toward a container's limit. */
const FULL_BUFFER_BYTES = 128 * 1024;
/** A fast reader can take more of one write, but Linux's default buffers hold no more. */
const MAX_BUFFER_BYTES = 8 * 1024 * 1024;

/** A callback that waits until the kernel has taken this many more bytes of the backlog. */
interface Waiter {
  leftBytes: number;
  readonly onSent: () => void;
}

/** Returns the reason why a socket has failed. */
export function failureOf(binding: Binding, handle: number): NodeJS.ErrnoException {
  const failure = binding.failure(handle);
  if (typeof failure === 'number') return systemError(failure, 'socket');
  return Object.assign(new Error(failure), { code: 'ERR_TLS_FAILED' });
}

export class NativeStream implements Stream, EventTarget {
  handler: StreamHandler = IGNORE_STREAM;
  readonly handle: number;
  readonly remote: Endpoint;
  readonly local: Endpoint;
  readonly serverName: string;
  readonly #module: NativeModule;
  readonly #binding: Binding;
  #output: 'open' | 'ending' | 'ended' | 'closed' = 'open';
  #hasInputEnded = false;
  #isPaused = false;
  #backlog: Backlog | null = null;
  /** The encrypted bytes that the module keeps while the socket is blocked. */
  #unsentBytes = 0;
  /** The part of the write that blocked which the kernel took. */
  #takenBytes = 0;
  /** The most that the kernel queues for this socket. */
  #kernelLimitBytes = MAX_BUFFER_BYTES;
  #waiters: Waiter[] = [];

  /** Takes over an established socket. */
  constructor(module: NativeModule, handle: number) {
    const { binding } = module;
    this.#module = module;
    this.#binding = binding;
    this.handle = handle;
    this.remote = binding.endpoint(handle, true) ?? UNKNOWN_ENDPOINT;
    this.local = binding.endpoint(handle, false) ?? UNKNOWN_ENDPOINT;
    this.serverName = binding.serverName(handle);
    module.watch(this);
  }

  get fd(): number {
    return this.handle & DESCRIPTOR_MASK;
  }

  peerNames(): string | undefined {
    const der = this.#binding.peerCertificate(this.handle);
    return der === undefined ? undefined : new X509Certificate(der).subjectAltName;
  }

  hasPeerClosed(): boolean {
    return this.#output === 'closed' || this.#binding.hasPeerClosed(this.handle) === 1;
  }

  get pendingBytes(): number {
    return this.#backlog === null ? 0 : this.#backlog.pendingBytes + this.#unsentBytes;
  }

  get memoryBytes(): number {
    if (this.#backlog === null) return 0;
    const kernelBytes = Math.min(FULL_BUFFER_BYTES + this.#takenBytes, this.#kernelLimitBytes);
    return this.#backlog.memoryBytes + this.#unsentBytes + kernelBytes;
  }

  write(bytes: Uint8Array, start: number, end: number): void {
    const rest = this.#offer(bytes, start, end);
    if (rest < end) this.#backlog?.copy(bytes, rest, end);
  }

  writeOwned(bytes: Uint8Array<ArrayBuffer>): void {
    const rest = this.#offer(bytes, 0, bytes.length);
    if (rest < bytes.length) this.#backlog?.add(bytes, rest, bytes.length, true);
    else discardLarge(bytes);
  }

  writeShared(shared: SharedBytes): void {
    const rest = this.#offer(shared.bytes, 0, shared.bytes.length);
    if (rest < shared.bytes.length) this.#backlog?.share(shared, rest);
  }

  lend(bytes: Uint8Array, length: number, onSent: () => void): boolean {
    const rest = this.#offer(bytes, 0, length);
    if (this.#backlog === null) return true;
    if (rest < length) this.#backlog.add(bytes, rest, length, false);
    this.afterSent(onSent);
    return false;
  }

  afterSent(onSent: () => void): void {
    if (this.#backlog !== null)
      this.#waiters.push({ leftBytes: this.#backlog.pendingBytes, onSent });
    else if (this.#output !== 'closed') onSent();
  }

  pause(): void {
    this.#setPaused(true);
  }

  resume(): void {
    this.#setPaused(false);
  }

  end(): void {
    if (this.#output !== 'open') return;
    this.#output = 'ending';
    if (this.#backlog === null) this.#finish();
  }

  destroy(): void {
    this.#close(null);
  }

  setKeepAlive(seconds: number): void {
    if (this.#output !== 'closed') this.#binding.keepAlive(this.handle, seconds);
  }

  limitBuffers(bytes: number): void {
    this.#kernelLimitBytes = bytes || MAX_BUFFER_BYTES;
    if (this.#output !== 'closed') this.#binding.limitBuffers(this.handle, bytes);
  }

  /** @internal called by the module. */
  onEvent(kind: number, input: Uint8Array, start: number, end: number): void {
    if (kind === EVENT.data) this.handler.data(input, start, end);
    else if (kind === EVENT.writable) this.#sendBacklog();
    else if (kind === EVENT.ended) this.#inputEnded();
    else this.#failNow();
  }

  /** Reports a reset before the later input of other streams, so that a proxy passes both on in that order. */
  #failNow(): void {
    const error = failureOf(this.#binding, this.handle);
    if (this.#release()) this.handler.closed(error);
  }

  #setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#output === 'closed') return;
    this.#isPaused = isPaused;
    this.#binding.setPaused(this.handle, isPaused);
  }

  /** Sends what the socket takes. Returns the index of the first byte that must be queued, or else `end`. */
  #offer(bytes: Uint8Array, start: number, end: number): number {
    if (this.#output !== 'open') return end;
    if (this.#backlog !== null) return start;
    const result = this.#binding.write(this.handle, bytes, start, end);
    if (result === ALL_SENT) return end;
    this.#stopped(result);
    if (result === SOCKET_FAILED) return end;
    this.#takenBytes = result - start;
    return result;
  }

  /** Handles a result of the module other than ALL_SENT. */
  #stopped(result: number): void {
    if (result === SOCKET_FAILED) {
      this.#close(failureOf(this.#binding, this.handle));
      return;
    }
    this.#backlog ??= new Backlog();
    this.#unsentBytes = this.#binding.unsentBytes(this.handle);
  }

  #sendBacklog(): void {
    const backlog = this.#backlog;
    if (backlog === null) return;
    const before = backlog.pendingBytes;
    // The socket may have blocked again since the event.
    let result = this.#binding.write(this.handle, NOTHING, 0, 0);
    // The bytes of the backlog that reach the kernel in this call, once all earlier ones have.
    let sentBytes = Number.NEGATIVE_INFINITY;
    while (result === ALL_SENT) {
      sentBytes = before - backlog.pendingBytes;
      const chunk = backlog.first;
      if (chunk === null) break;
      result = this.#binding.write(this.handle, chunk.bytes, chunk.start, chunk.end);
      if (result !== SOCKET_FAILED)
        backlog.advance(chunk, result === ALL_SENT ? chunk.end : result);
    }
    if (result === ALL_SENT) this.#backlog = null;
    else this.#stopped(result);
    if (this.#waiters.length > 0) this.#callWaiters(sentBytes, before - backlog.pendingBytes);
    if (this.#backlog !== null || this.#output === 'closed') return;
    if (this.#output === 'ending') this.#finish();
    else this.handler.drained();
  }

  /** @param takenBytes the bytes that have left the backlog, including those that the module keeps. */
  #callWaiters(sentBytes: number, takenBytes: number): void {
    const due = this.#waiters.filter(({ leftBytes }) => leftBytes <= sentBytes);
    this.#waiters = this.#waiters.slice(due.length);
    for (const waiter of this.#waiters) waiter.leftBytes -= takenBytes;
    for (const { onSent } of due) if (this.#output !== 'closed') onSent();
  }

  #finish(): void {
    const result = this.#binding.finish(this.handle);
    if (result !== ALL_SENT) this.#stopped(result);
    else if (this.#hasInputEnded) this.destroy();
    else this.#output = 'ended';
  }

  #inputEnded(): void {
    this.#hasInputEnded = true;
    this.handler.ended();
    if (this.#output === 'ended') this.destroy();
  }

  #close(error: Error | null): void {
    if (this.#release()) setImmediate(() => this.handler.closed(error));
  }

  /** Returns false if the stream was already closed. */
  #release(): boolean {
    if (this.#output === 'closed') return false;
    this.#output = 'closed';
    this.#module.close(this.handle);
    this.#backlog?.clear();
    this.#backlog = null;
    this.#waiters = [];
    return true;
  }
}
