/** A TCP proxy to a test server that breaks connections at points that the test chooses. */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** Breaks a connection after this many bytes of the request or the response. */
export interface Cut {
  readonly direction: 'request' | 'answer';
  readonly afterBytes: number;
}

export class FlakyProxy {
  /** Each cut applies once, to the first connection that reaches it. */
  readonly cuts: Cut[] = [];
  /** The number of connections that were cut. */
  cutCount = 0;
  endpoint = '';
  readonly #target: number;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(target: number) {
    this.#target = target;
    this.#server = createServer((client) => this.#join(client));
  }

  /** Starts a proxy to a loopback port. */
  static async to(port: number): Promise<FlakyProxy> {
    const line = new FlakyProxy(port);
    line.#server.listen(0, '127.0.0.1');
    await once(line.#server, 'listening');
    const address = line.#server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    line.endpoint = `http://127.0.0.1:${address.port}`;
    return line;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #join(client: Socket): void {
    const server = connect(this.#target, '127.0.0.1');
    for (const socket of [client, server]) {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        client.destroy();
        server.destroy();
      });
    }
    this.#pass('request', client, server);
    this.#pass('answer', server, client);
  }

  #pass(direction: Cut['direction'], from: Socket, to: Socket): void {
    let bytes = 0;
    from.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      const at = this.cuts.findIndex(
        (cut) => cut.direction === direction && bytes > cut.afterBytes,
      );
      if (at >= 0) {
        this.cuts.splice(at, 1);
        this.cutCount += 1;
        from.destroy();
      } else if (!to.write(chunk)) {
        from.pause();
        to.once('drain', () => from.resume());
      }
    });
  }
}
