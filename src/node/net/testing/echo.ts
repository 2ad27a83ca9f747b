/** A client handler for tests of the listener. */
import type { ClientConnection, ClientHandler, Clients } from '#node/shard/ports.ts';

/** Echoes every chunk and records all events. */
export class Echo implements Clients {
  readonly opened: ClientConnection[] = [];
  readonly events: string[] = [];
  received = '';
  reply = true;
  readonly #waiting = new Set<() => void>();
  handler: Partial<ClientHandler> = {};

  open(connection: ClientConnection): ClientHandler {
    this.opened.push(connection);
    this.#event('open');
    return {
      data: (bytes, start, end) => {
        if (Buffer.isBuffer(bytes))
          throw new Error('pure modules must not receive a Buffer: slice() would not copy');
        const copy = Buffer.from(bytes.subarray(start, end));
        this.received += copy.toString('latin1');
        if (this.reply) connection.send(copy, 0, copy.length);
        this.#event('data');
      },
      drained: () => this.#event('drained'),
      closed: () => this.#event('closed'),
      ...this.handler,
    };
  }

  #event(name: string): void {
    this.events.push(name);
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }
}
