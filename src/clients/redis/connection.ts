/** A connection that pipelines concurrent calls. All strings are Latin-1, with one character for each byte. */
import type { Duplex } from 'node:stream';
import { fromLatin1 } from '#base/bytes.ts';
import { ReplyError, TransientError } from '#clients/redis/errors.ts';
import { escapeBytes } from '#protocol/resp/escapes.ts';
import { Refusal, ReplyParser, type Value } from './reply-parser.ts';

export type { Value } from './reply-parser.ts';
export type Command = readonly (string | number)[];

/** A caller that waits for `count` replies. */
interface Waiter {
  readonly count: number;
  readonly replies: (Value | Refusal)[];
  readonly resolve: (replies: (Value | Refusal)[]) => void;
  readonly reject: (error: Error) => void;
}

/** The longest time without a byte from a server that owes a reply. */
const REPLY_TIMEOUT_MS = 60_000;
const MAX_ERROR_BYTES = 4096;
const TRANSIENT = /^(?:MOVED|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|READONLY|BUSY) /;
const ARRAY_HEADERS: readonly (string | undefined)[] = Array.from(
  { length: 64 },
  (_, count) => `*${count}`,
);
const BULK_HEADERS: readonly (string | undefined)[] = Array.from(
  { length: 256 },
  (_, bytes) => `\r\n$${bytes}\r\n`,
);

export class Connection {
  readonly #stream: Duplex;
  readonly #label: string;
  readonly #waiters: Waiter[] = [];
  readonly #timer: NodeJS.Timeout;
  #output = '';
  #failure: Error | null = null;
  /** An error that the server sent unasked, such as its reason for closing the connection. */
  #refusal: Refusal | null = null;
  #onMessage: (message: Value) => void = () => {};

  constructor(stream: Duplex, label: string) {
    this.#stream = stream;
    this.#label = label;
    this.#timer = setTimeout(() => {
      if (this.#waiters.length > 0) this.#fail('timeout');
    }, REPLY_TIMEOUT_MS).unref();
    const parser = new ReplyParser((reply) => this.#deliver(reply));
    stream.on('data', (chunk: Buffer) => {
      this.#timer.refresh();
      try {
        parser.feed(chunk.toString('latin1'));
      } catch (error) {
        this.#fail((error as Error).message);
      }
    });
    stream.on('error', (error) => this.#fail(error.message));
    for (const event of ['end', 'close']) stream.on(event, () => this.close());
    if (stream.destroyed) this.close();
  }

  get isOpen(): boolean {
    return this.#failure === null;
  }

  async call<T extends Value = string>(command: Command): Promise<T> {
    const [reply] = await this.callAll([command]);
    if (!(reply instanceof Refusal)) return reply as T;
    // The error for an unknown command repeats its arguments, which can be secret.
    const [text] = reply.text.slice(0, MAX_ERROR_BYTES).split(', with args');
    const reason = escapeBytes(fromLatin1(text));
    const message = `${this.#label} refused ${command[0]}: ${reason}`;
    if (TRANSIENT.test(reason)) throw new TransientError(message);
    throw new ReplyError(message, String(command[0]), reason);
  }

  /** Sends at least one command. Rejects only if the connection fails. */
  callAll(commands: readonly Command[]): Promise<(Value | Refusal)[]> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    for (const command of commands) this.send(command);
    if (this.#waiters.length === 0) this.#timer.refresh();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ count: commands.length, replies: [], resolve, reject });
    });
  }

  /** Sends a command without waiting for its reply. */
  send(command: Command): void {
    if (this.#output === '') process.nextTick(() => this.#flush());
    // The line break that ends each part is in the next header, which halves the number of strings to join.
    let text = ARRAY_HEADERS[command.length] ?? `*${command.length}`;
    for (const word of command) {
      const string = typeof word === 'string' ? word : String(word);
      text += (BULK_HEADERS[string.length] ?? `\r\n$${string.length}\r\n`) + string;
    }
    this.#output += `${text}\r\n`;
  }

  /** Passes on each reply that no call awaits, such as a Pub/Sub message. Resolves when the connection is closed. */
  listen(onMessage: (message: Value) => void): Promise<void> {
    this.#onMessage = onMessage;
    return new Promise((resolve) => {
      if (this.isOpen) this.#stream.once('close', resolve);
      else resolve();
    });
  }

  close(): void {
    this.#fail('the connection closed');
  }

  #flush(): void {
    if (this.isOpen) this.#stream.write(this.#output, 'latin1');
    this.#output = '';
  }

  #deliver(reply: Value | Refusal): void {
    const waiter = this.#waiters.at(0);
    if (waiter === undefined) {
      if (reply instanceof Refusal) this.#refusal = reply;
      else this.#onMessage(reply);
    } else if (waiter.replies.push(reply) === waiter.count) {
      this.#waiters.shift();
      waiter.resolve(waiter.replies);
    }
  }

  #fail(cause: string): void {
    if (this.#failure !== null) return;
    const refusal = this.#refusal?.text.slice(0, MAX_ERROR_BYTES);
    const reason = refusal === undefined ? cause : escapeBytes(fromLatin1(refusal));
    this.#failure = new TransientError(`no reply from ${this.#label}: ${reason}`);
    clearTimeout(this.#timer);
    this.#stream.destroy();
    for (const { reject } of this.#waiters.splice(0)) reject(this.#failure);
  }
}

export function pairsOf(flat: readonly string[]): [string, string][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
}

/** Converts a reply of alternating names and values. */
export function recordOf(flat: readonly string[]): Record<string, string> {
  return Object.fromEntries(pairsOf(flat));
}
