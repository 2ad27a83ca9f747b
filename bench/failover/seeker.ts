/**
 * A minimal client that finds the primary as fast as possible. It follows MOVED immediately, and tries the next member
 * if its connection breaks or it receives an error. It sends one command at a time.
 */
import { connect, type Socket } from 'node:net';
import type { Endpoint } from '#local/cluster.ts';

const AGAIN_AFTER_MS = 5;
const ANSWER_WITHIN_MS = 1000;

export class Seeker {
  readonly #endpoints: readonly Endpoint[];
  #at = 0;
  #socket: Socket | null = null;
  #closed = false;

  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = endpoints;
  }

  /** Retries an inline command until it succeeds. Returns the raw reply, or null once the client is closed. */
  async command(line: string): Promise<string | null> {
    while (!this.#closed) {
      const reply = await this.#ask(line);
      if (reply !== null && !reply.startsWith('-')) return reply;
      const [, port] = /^-MOVED \d+ \S+:(\d+)/.exec(reply ?? '') ?? [];
      const target = this.#endpoints.findIndex((endpoint) => endpoint.port === Number(port));
      this.#drop();
      if (target >= 0 && target !== this.#at) {
        this.#at = target;
        continue;
      }
      this.#at = (this.#at + 1) % this.#endpoints.length;
      await new Promise((resolve) => setTimeout(resolve, AGAIN_AFTER_MS));
    }
    return null;
  }

  close(): void {
    this.#closed = true;
    this.#drop();
  }

  #drop(): void {
    this.#socket?.destroy();
    this.#socket = null;
  }

  /** Resolves with null on a timeout or a connection failure. */
  #ask(line: string): Promise<string | null> {
    const { host, port } = this.#endpoints[this.#at];
    const socket = (this.#socket ??= connect({ host, port, noDelay: true }));
    return new Promise((resolve) => {
      let text = '';
      const done = (reply: string | null): void => {
        clearTimeout(timer);
        socket.removeAllListeners();
        // An 'error' event without a listener would throw.
        socket.on('error', () => {});
        if (reply === null) this.#drop();
        resolve(reply);
      };
      const timer = setTimeout(() => done(null), ANSWER_WITHIN_MS);
      socket.on('data', (bytes: Buffer) => {
        text += bytes.toString('latin1');
        if (isWhole(text)) done(text);
      });
      socket.on('error', () => done(null));
      socket.on('close', () => done(null));
      socket.write(`${line}\r\n`);
    });
  }
}

/** Returns true if `text` is a complete line or a complete single-line bulk string. */
function isWhole(text: string): boolean {
  if (!text.endsWith('\r\n')) return false;
  return !text.startsWith('$') || text.startsWith('$-1') || text.split('\r\n').length === 3;
}
