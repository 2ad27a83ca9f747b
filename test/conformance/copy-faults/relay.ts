/** Gives a server a stable address, and runs a fault at a chosen point in a client's requests. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export class Relay {
  /** Runs before each chunk of requests is forwarded. */
  onRequests: (text: string) => Promise<void> | null = () => null;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (client) => void this.#serve(client));
  readonly #backendPort: () => number;

  constructor(backendPort: () => number) {
    this.#backendPort = backendPort;
  }

  /** Returns the URL of the relay. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `redis://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  dropConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.dropConnections();
    this.#server.close();
  }

  async #serve(client: Socket): Promise<void> {
    const backend = connect({ port: this.#backendPort(), host: '127.0.0.1', noDelay: true });
    const end = (): void => {
      this.#sockets.delete(client);
      client.destroy();
      backend.destroy();
    };
    this.#sockets.add(client);
    for (const socket of [client, backend]) socket.on('error', end).on('close', end);
    backend.pipe(client);
    try {
      for await (const chunk of client as AsyncIterable<Buffer>) {
        await this.onRequests(chunk.toString('latin1'));
        if (!backend.destroyed) backend.write(chunk);
      }
    } catch {
      end();
    }
  }
}
