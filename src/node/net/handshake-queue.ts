/**
 * Holds accepted sockets until their TLS handshake may begin. A handshake takes memory and has a timeout, whereas a
 * queued socket has neither, so a burst of connections waits instead of failing.
 */
import type { AcceptedSocket } from '#node/io/transport.ts';

/** One busy client process can take tens of seconds for the handshakes of a large connection pool. */
export const HANDSHAKE_TIMEOUT_MS = 60_000;
/** Handshakes that run without free memory, so that a full server can still send its error over TLS. */
export const GUARANTEED_HANDSHAKES = 64;
const RETRY_MS = 10;

export interface Handshakes {
  /** The number in progress, on all threads. */
  count(): number;
  hasMemoryFor(count: number): boolean;
  begin(socket: AcceptedSocket): void;
}

export class HandshakeQueue {
  readonly #handshakes: Handshakes;
  readonly #sockets: AcceptedSocket[] = [];
  #isRetryDue = false;

  constructor(handshakes: Handshakes) {
    this.#handshakes = handshakes;
  }

  get length(): number {
    return this.#sockets.length;
  }

  add(socket: AcceptedSocket): void {
    this.#sockets.push(socket);
    this.#beginAffordable();
  }

  /** Empties the queue. The caller must close the sockets. */
  takeAll(): AcceptedSocket[] {
    return this.#sockets.splice(0);
  }

  #beginAffordable(): void {
    const handshakes = this.#handshakes;
    let charged = handshakes.count() - GUARANTEED_HANDSHAKES;
    for (; charged <= 0 || handshakes.hasMemoryFor(charged); charged++) {
      const socket = this.#sockets.shift();
      if (socket === undefined) return;
      handshakes.begin(socket);
    }
    if (this.length === 0 || this.#isRetryDue) return;
    this.#isRetryDue = true;
    setTimeout(() => {
      this.#isRetryDue = false;
      this.#beginAffordable();
    }, RETRY_MS);
  }
}
