/**
 * Controls a connection's input. It buffers requests while no command may run, and pauses the socket so that this
 * buffer stays bounded (rule W9 in docs/internals/write-path.md).
 */
import { DEFAULT_DECODER_LIMITS, RequestDecoder } from '#protocol/resp/decoder.ts';
import type { SessionLimits } from '#node/session/host.ts';
import type { ClientConnection } from './connection.ts';

/** A waiting connection's socket is paused when more than this is buffered. */
const MAX_WAITING_BYTES = 64 * 1024;

export class Input {
  readonly decoder = new RequestDecoder();
  /** No requests are consumed. */
  stopped = false;
  readonly #connection: ClientConnection;
  /** The socket is paused. */
  paused = false;

  constructor(connection: ClientConnection) {
    this.#connection = connection;
  }

  /** Stops consuming requests and pauses the socket. */
  stop(): void {
    this.stopped = true;
    this.decoder.hold();
    if (this.paused) return;
    this.paused = true;
    this.#connection.pause();
  }

  /** Stops consuming requests, but keeps reading while little is buffered, so that a disconnect is detected. */
  wait(): void {
    if (this.decoder.heldBytes > MAX_WAITING_BYTES) {
      this.stop();
      return;
    }
    this.stopped = true;
    this.decoder.hold();
    this.resumeReading();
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
    this.decoder.setLimits(
      { ...DEFAULT_DECODER_LIMITS, bulkBytes, requestBytes, isBudget: true },
      open,
    );
  }
}
