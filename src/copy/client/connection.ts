/** A connection that pipelines concurrent calls. All strings are Latin-1, with one character for each byte. */
import type { Duplex } from 'node:stream';
import { ReplyError, TransientError } from '#copy/errors.ts';
import type { Reply } from '#management/model/data/reply.ts';
import { ReplyReader } from '#management/model/data/reply-reader.ts';

export type Command = readonly (string | number)[];
/** Integers are strings too, so that they keep all 64 bits. */
export type Value = string | null | Value[];

const NO_LIMITS = { stringBytes: Infinity, values: Infinity, keptBytes: Infinity, skippedBytes: 0 };
const REPLY_TIMEOUT_MS = 60_000;
const TRANSIENT = /^(?:MOVED|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|READONLY|BUSY) /;

export class Connection {
  readonly #stream: Duplex;
  readonly #reader: ReplyReader;
  readonly #label: string;
  #lastReply: Promise<unknown> = Promise.resolve();

  constructor(stream: Duplex, label: string) {
    this.#stream = stream;
    this.#reader = new ReplyReader(stream);
    this.#label = label;
    stream.on('error', () => this.close());
  }

  get isOpen(): boolean {
    return this.#stream.writable;
  }

  async call<T extends Value = string>(command: Command): Promise<T> {
    this.send(command);
    const reading = this.#lastReply.then(() => this.#readInTime());
    this.#lastReply = reading;
    const reply = await reading;
    if (reply.kind !== 'error') return valueOf(reply) as T;
    // The error for an unknown command repeats its arguments, which can be secret.
    const [reason] = reply.text.split(', with args');
    const message = `${this.#label} refused ${command[0]}: ${reason}`;
    if (TRANSIENT.test(reason)) throw new TransientError(message);
    throw new ReplyError(message, String(command[0]), reason);
  }

  /** Sends a command without reading its reply. */
  send(command: Command): void {
    if (this.#stream.writableCorked === 0) {
      this.#stream.cork();
      process.nextTick(() => this.#stream.uncork());
    }
    const words = command.map((word) => `$${String(word).length}\r\n${word}\r\n`);
    this.#stream.write(`*${words.length}\r\n${words.join('')}`, 'latin1');
  }

  /** Waits for the next Pub/Sub message. */
  async receive(): Promise<Value> {
    return valueOf(await this.#reader.read(NO_LIMITS));
  }

  close(): void {
    this.#stream.destroy();
  }

  async #readInTime(): Promise<Reply> {
    const timer = setTimeout(() => this.#stream.destroy(new Error('timeout')), REPLY_TIMEOUT_MS);
    try {
      return await this.#reader.read(NO_LIMITS);
    } catch (error) {
      this.close();
      throw new TransientError(`no reply from ${this.#label}: ${(error as Error).message}`);
    } finally {
      clearTimeout(timer);
    }
  }
}

function valueOf(reply: Reply): Value {
  if (reply.kind === 'nil') return null;
  if (reply.kind === 'array') return reply.items.map(valueOf);
  return reply.kind === 'bulk' ? Buffer.from(reply.bytes).toString('latin1') : reply.text;
}

export function pairsOf(flat: readonly string[]): [string, string][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
}

/** Converts a reply of alternating names and values. */
export function recordOf(flat: readonly string[]): Record<string, string> {
  return Object.fromEntries(pairsOf(flat));
}
