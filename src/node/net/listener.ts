/**
 * A port at which connections are accepted, many at a time.
 *
 * Node takes one connection from a listening socket in each round of its event loop, and a round serves all clients
 * who have asked something. So the more are in, the slower the others get in: a crowd that comes after a failover
 * would take time by the square of its size. Several sockets on the port (`SO_REUSEPORT`) each give one in a round.
 *
 * Invariant: a port at which anybody listens is refused, also one that its listener would share.
 */
import { once } from 'node:events';
import {
  type AddressInfo,
  createServer,
  type Server,
  type ServerOpts,
  type Socket,
} from 'node:net';

/** For a port at which all clients may come at once. */
export const WIDE = 32;
/** Connections that wait at one socket. */
const BACKLOG = 511;

export interface EntranceOptions extends ServerOpts {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Most connections that are accepted in a round, 1 or more; it is 1 where the system shares no port. */
  readonly width: number;
}

export class Entrance {
  readonly #options: EntranceOptions;
  readonly #accept: (socket: Socket) => void;
  readonly #servers: Server[] = [];
  #closed = false;

  constructor(options: EntranceOptions, accept: (socket: Socket) => void) {
    this.#options = options;
    this.#accept = accept;
  }

  /** Begins to accept; resolves with the port. Rejects with the system's error (`EADDRINUSE`…). */
  async open(): Promise<number> {
    const { host, port, width } = this.#options;
    if (width === 1) return (await this.#add(host, port, false)).port;
    // only a socket that shares nothing is told that the port is taken
    if (port !== 0) (await this.#listen(host, port, false)).close();
    const first = await this.#add(host, port, true).catch(() => null);
    if (first === null) return (await this.#add(host, port, false)).port;
    try {
      // by its address: a name may lead elsewhere the next time
      for (let count = 1; count < width; count++) await this.#add(first.address, first.port, true);
    } catch {
      // for want of open files: it is open, and narrower
    }
    return first.port;
  }

  /** Accepts no more; connections that were accepted go on. */
  close(): void {
    this.#closed = true;
    for (const server of this.#servers.splice(0)) server.close();
  }

  /** Resolves with where the new socket is. */
  async #add(host: string, port: number, reusePort: boolean): Promise<AddressInfo> {
    const server = await this.#listen(host, port, reusePort);
    const address = server.address() as AddressInfo;
    if (this.#closed) server.close();
    else this.#servers.push(server);
    return address;
  }

  async #listen(host: string, port: number, reusePort: boolean): Promise<Server> {
    const server = createServer(this.#options, this.#accept);
    // EMFILE and the like while accepting: the client sees a refused connection, we go on
    server.on('error', () => undefined);
    server.listen({ host, port, backlog: BACKLOG, reusePort });
    await once(server, 'listening');
    return server;
  }
}
