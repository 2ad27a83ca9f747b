/**
 * Pipelines commands on one stream, and matches the replies to their callers. It never reconnects and never sends a
 * command again, because a repeated write would corrupt data: each caller has its own rule for that. A subclass decodes
 * the replies.
 */
import type { Duplex } from 'node:stream';
import { ConnectionError } from './errors.ts';

/** Its strings are Latin-1, with one character for each byte. */
export type Command = readonly (string | number)[];

/** A caller that waits for `count` replies. */
interface Waiter<Reply> {
  readonly count: number;
  readonly replies: Reply[];
  readonly resolve: (replies: Reply[]) => void;
  readonly reject: (error: Error) => void;
}

/** The longest time without a byte from a server that owes a reply. */
const REPLY_TIMEOUT_MS = 60_000;
const ARRAY_HEADERS: readonly (string | undefined)[] = Array.from(
  { length: 64 },
  (_, count) => `*${count}`,
);
const BULK_HEADERS: readonly (string | undefined)[] = Array.from(
  { length: 256 },
  (_, bytes) => `\r\n$${bytes}\r\n`,
);

export abstract class BaseConnection<Reply> {
  protected readonly label: string;
  readonly #stream: Duplex;
  readonly #waiters: Waiter<Reply>[] = [];
  readonly #timer: NodeJS.Timeout;
  #output = '';
  #failure: ConnectionError | null = null;
  /** Replaces the cause of a later failure. */
  protected closeReason: string | null = null;

  constructor(stream: Duplex, label: string) {
    this.#stream = stream;
    this.label = label;
    this.#timer = setTimeout(() => {
      if (this.isAwaitingReply) this.close('timeout');
    }, REPLY_TIMEOUT_MS).unref();
    stream.on('data', (chunk: Buffer) => {
      this.#timer.refresh();
      try {
        this.decode(chunk);
      } catch (error) {
        this.close((error as Error).message);
      }
    });
    stream.on('error', (error) => this.close(error.message));
    for (const event of ['end', 'close']) stream.on(event, () => this.close());
    if (stream.destroyed) this.close();
  }

  get isOpen(): boolean {
    return this.#failure === null;
  }

  /** Sends at least one command. Rejects only if the connection fails. */
  callAll(commands: readonly Command[]): Promise<Reply[]> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    for (const command of commands) this.send(command);
    if (!this.isAwaitingReply) this.#timer.refresh();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ count: commands.length, replies: [], resolve, reject });
    });
  }

  /** Sends a command without waiting for its reply. */
  send(command: Command): void {
    if (this.#output === '') process.nextTick(() => this.#flush());
    this.#output += encode(command);
  }

  /** Rejects all waiting calls with a {@link ConnectionError}. */
  close(cause = 'the connection closed'): void {
    if (this.#failure !== null) return;
    this.#failure = new ConnectionError(this.label, this.closeReason ?? cause);
    clearTimeout(this.#timer);
    this.#stream.destroy();
    for (const { reject } of this.#waiters.splice(0)) reject(this.#failure);
  }

  /** Passes each complete reply to {@link deliver}. An exception closes the connection. */
  protected abstract decode(chunk: Buffer): void;

  protected get isAwaitingReply(): boolean {
    return this.#waiters.length > 0;
  }

  /** Requires a waiting call. If `isLast` is true, that call ends even if it expects more replies. */
  protected deliver(reply: Reply, isLast = false): void {
    const waiter = this.#waiters[0];
    if (waiter.replies.push(reply) < waiter.count && !isLast) return;
    this.#waiters.shift();
    waiter.resolve(waiter.replies);
  }

  protected untilClosed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.isOpen) this.#stream.once('close', resolve);
      else resolve();
    });
  }

  #flush(): void {
    if (this.isOpen) this.#stream.write(this.#output, 'latin1');
    this.#output = '';
  }
}

/** Returns the request as Latin-1 text. */
export function encode(command: Command): string {
  // The line break that ends each part is in the next header, which halves the number of strings to join.
  let text = ARRAY_HEADERS[command.length] ?? `*${command.length}`;
  for (const word of command) {
    const string = typeof word === 'string' ? word : String(word);
    text += (BULK_HEADERS[string.length] ?? `\r\n$${string.length}\r\n`) + string;
  }
  return `${text}\r\n`;
}

/** Converts bytes, or text as UTF-8, to an argument of a {@link Command}. */
export function argumentOf(value: string | number | Uint8Array): string {
  return Buffer.from(typeof value === 'object' ? value : String(value)).toString('latin1');
}
