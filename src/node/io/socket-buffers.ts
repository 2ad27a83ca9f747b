/**
 * Divides a budget among the kernel buffers of the client sockets. cgroup v2 charges those buffers to the container, and
 * a client fills its socket's receive buffer even while the member reads nothing, so only their size can bound them.
 */
import { MIN_SOCKET_BYTES } from '#protocol/config/budget.ts';

interface LimitedConnection {
  limitBuffers(bytes: number): void;
}

/** If each socket may have this much, the kernel sizes the buffers, which is faster over long distances. */
const AMPLE_BYTES = 1024 * 1024;

/**
 * Ethernet's segment size, which clients also get on loopback and with jumbo frames. Larger segments would stall at the
 * smallest buffers, and a client's first burst of ten segments would exceed them.
 */
export const SEGMENT_BYTES = 1460;

export class SocketBuffers {
  readonly #budgetBytes: () => number;
  readonly #connections: ReadonlySet<LimitedConnection>;
  #limitBytes = AMPLE_BYTES;

  constructor(budgetBytes: () => number, connections: ReadonlySet<LimitedConnection>) {
    this.#budgetBytes = budgetBytes;
    this.#connections = connections;
  }

  /** Call it after a connection was added to the set. */
  added(connection: LimitedConnection): void {
    if (this.#limitBytes < AMPLE_BYTES) connection.limitBuffers(this.#limitBytes);
    this.adjust();
  }

  /** The limit halves and doubles at different numbers of connections, so that it changes rarely. */
  adjust(): void {
    const shareBytes = this.#budgetBytes() / this.#connections.size;
    let bytes = this.#limitBytes;
    while (bytes > shareBytes && bytes > MIN_SOCKET_BYTES) bytes /= 2;
    while (bytes * 3 <= shareBytes && bytes < AMPLE_BYTES) bytes *= 2;
    if (bytes === this.#limitBytes) return;
    this.#limitBytes = bytes;
    for (const connection of this.#connections)
      connection.limitBuffers(bytes < AMPLE_BYTES ? bytes : 0);
  }
}
