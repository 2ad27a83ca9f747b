/**
 * Controls a connection's input. It buffers requests while no command may run, and pauses the socket so that this
 * buffer stays bounded (rule W9 in docs/internals/write-path.md).
 */
import { REDIS_REQUEST_BYTES } from '#protocol/config/budget.ts';
import { DEFAULT_DECODER_LIMITS, RequestDecoder } from '#protocol/resp/decoder.ts';
import type { SessionLimits } from '#node/session/host.ts';
import type { ClientMemory } from './client-memory.ts';
import type { ClientConnection } from './connection.ts';
import type { MemoryShare } from './memory-share.ts';
import { SMALL_REQUEST_BYTES } from './request-queue.ts';

/** The size of one read from a socket. */
const READ_BYTES = 64 * 1024;

type InputMemory = Pick<ClientMemory, 'mayGrowBy' | 'requests' | 'spareRequestBytes'>;

export class Input {
  readonly decoder = new RequestDecoder();
  /** No requests are consumed. */
  stopped = false;
  readonly #connection: ClientConnection;
  /** The socket is paused because no requests are consumed. */
  paused = false;
  /** The account of client memory has paused the socket. Input that arrives anyway is consumed. */
  awaitsMemory = false;
  /** The size of the large request that is being received; 0 for none. */
  #unfinishedBytes = 0;
  readonly #memory: InputMemory;
  /** The client may send large requests. */
  #isOpen = false;
  #requestBytes = 0;

  constructor(connection: ClientConnection, memory: InputMemory) {
    this.#connection = connection;
    this.#memory = memory;
  }

  /** Stops consuming requests and pauses the socket. */
  stop(): void {
    this.stopped = true;
    this.decoder.hold();
    if (this.paused) return;
    this.paused = true;
    this.#connection.pause();
  }

  /**
   * Stops consuming requests, but keeps reading as far as memory allows. A disconnect is visible only after the input
   * before it, and some clients write a whole pipeline before they read a reply.
   */
  wait(): void {
    if (this.decoder.heldBytes > SMALL_REQUEST_BYTES && !this.#mayReadAhead) {
      this.stop();
      return;
    }
    this.stopped = true;
    this.decoder.hold();
    this.resumeReading();
  }

  get #mayReadAhead(): boolean {
    if (!this.#isOpen || this.decoder.heldBytes > REDIS_REQUEST_BYTES / 2) return false;
    const { freeBytes, memoryBytes } = this.decoder;
    // A socket can deliver a little more after a pause. The input exists twice while its buffer grows.
    const hasRoom = freeBytes >= READ_BYTES + (memoryBytes >>> 3);
    return hasRoom || this.#memory.mayGrowBy(Math.max(READ_BYTES, memoryBytes));
  }

  /** Resumes reading from the socket. */
  resumeReading(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.awaitsMemory) this.#connection.resume();
  }

  setAwaitsMemory(awaits: boolean): void {
    if (awaits === this.awaitsMemory) return;
    this.awaitsMemory = awaits;
    if (awaits) this.#connection.pause();
    else if (!this.paused) this.#connection.resume();
  }

  /**
   * Makes a large request take its turn. Call it after consuming input, unless a command is parked.
   * @param queuedBytes the size of the open transaction.
   */
  admitRequest(share: MemoryShare, queuedBytes: number): void {
    const bytes = this.decoder.heldBytes + queuedBytes;
    const { requests } = this.#memory;
    if (bytes < this.#unfinishedBytes) requests.finish(share);
    this.#unfinishedBytes = bytes > SMALL_REQUEST_BYTES ? bytes : 0;
    const isRefused = this.#unfinishedBytes > 0 && !this.stopped && !requests.admit(share, bytes);
    if (!this.#isOpen) return;
    this.decoder.requestBytes = isRefused
      ? SMALL_REQUEST_BYTES
      : this.#requestBytes + this.#memory.spareRequestBytes;
  }

  /** @param open the client may send large requests */
  setLimits(limits: SessionLimits, open: boolean): void {
    const requestBytes = open ? limits.queryBufferBytes : limits.unauthenticatedQueryBufferBytes;
    const { bulkBytes } = limits;
    const skipsLarge = open && limits.skipsLargeRequests === true;
    this.#requestBytes = requestBytes;
    this.#isOpen = open;
    this.decoder.setLimits(
      { ...DEFAULT_DECODER_LIMITS, bulkBytes, requestBytes, isBudget: true, skipsLarge },
      open,
    );
  }
}
