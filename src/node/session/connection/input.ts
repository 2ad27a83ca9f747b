/**
 * Controls a connection's input. It buffers requests while no command may run, and pauses the socket so that this
 * buffer stays bounded (rule W9 in docs/internals/write-path.md).
 */
import { DEFAULT_DECODER_LIMITS, RequestDecoder } from '#protocol/resp/decoder.ts';
import type { SessionLimits } from '#node/session/host.ts';
import type { ClientMemory } from './client-memory.ts';
import type { ClientConnection } from './connection.ts';

/** A waiting connection may always buffer this much before its socket is paused. */
const MIN_READ_AHEAD_BYTES = 64 * 1024;

type InputMemory = Pick<ClientMemory, 'isTight' | 'mayGrowBy'>;

export class Input {
  readonly decoder = new RequestDecoder();
  /** No requests are consumed. */
  stopped = false;
  readonly #connection: ClientConnection;
  /** The socket is paused. */
  paused = false;
  /** The client has stalled at the paused socket, so the input may use free client memory until a command runs. */
  borrowsMemory = false;

  readonly #memory: InputMemory;
  /** The most that a waiting connection buffers while client memory is plentiful. */
  #readAheadBytes = 0;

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
    const maxBytes = this.#memory.isTight ? 0 : this.#readAheadBytes;
    if (this.decoder.heldBytes > Math.max(maxBytes, MIN_READ_AHEAD_BYTES) && !this.#mayBorrow) {
      this.stop();
      return;
    }
    this.stopped = true;
    this.decoder.hold();
    this.resumeReading();
  }

  get #mayBorrow(): boolean {
    if (!this.borrowsMemory || this.#readAheadBytes === 0) return false;
    const { freeBytes, memoryBytes } = this.decoder;
    // A socket can deliver a little more after a pause. The input exists twice while its buffer grows.
    return (
      freeBytes >= MIN_READ_AHEAD_BYTES + (memoryBytes >>> 3) || this.#memory.mayGrowBy(memoryBytes)
    );
  }

  /** Resumes reading from the socket. */
  resumeReading(): void {
    if (!this.paused) return;
    this.paused = false;
    this.#connection.resume();
  }

  /** @param open the client may send large requests */
  setLimits(limits: SessionLimits, open: boolean): void {
    const requestBytes = open ? limits.queryBufferBytes : limits.unauthenticatedQueryBufferBytes;
    const { bulkBytes } = limits;
    this.#readAheadBytes = open ? requestBytes / 2 : 0;
    this.decoder.setLimits(
      { ...DEFAULT_DECODER_LIMITS, bulkBytes, requestBytes, isBudget: true },
      open,
    );
  }
}
