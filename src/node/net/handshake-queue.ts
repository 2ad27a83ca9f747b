/**
 * Holds accepted sockets until their TLS handshake may begin. A handshake takes memory and has a timeout, whereas a
 * queued socket has neither, so a burst of connections waits instead of failing.
 */
import type { AcceptedSocket } from '#node/io/transport.ts';

/** Handshakes that run without free memory, so that a full server can still send its error over TLS. */
export const GUARANTEED_HANDSHAKES = 64;
const MAX_PARALLEL = 256;
/** Each retry begins this many more, because clients that never finish must not hold up all others. */
const EXTRA_PER_RETRY = 2;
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
  #retry: NodeJS.Timeout | undefined;

  constructor(handshakes: Handshakes) {
    this.#handshakes = handshakes;
  }

  get length(): number {
    return this.#sockets.length;
  }

  add(socket: AcceptedSocket): void {
    this.#sockets.push(socket);
    this.#beginUpTo(MAX_PARALLEL);
  }

  /** Empties the queue. The caller must close the sockets. */
  takeAll(): AcceptedSocket[] {
    return this.#sockets.splice(0);
  }

  #beginUpTo(maxCount: number): void {
    const handshakes = this.#handshakes;
    for (let count = handshakes.count(); count < maxCount; count++) {
      const charged = count - GUARANTEED_HANDSHAKES;
      if (charged > 0 && !handshakes.hasMemoryFor(charged)) break;
      const socket = this.#sockets.shift();
      if (socket === undefined) return;
      handshakes.begin(socket);
    }
    if (this.length === 0) return;
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#beginUpTo(Math.max(MAX_PARALLEL, handshakes.count() + EXTRA_PER_RETRY));
    }, RETRY_MS);
  }
}
