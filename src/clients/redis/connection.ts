/** A connection whose replies are Latin-1 strings, with one character for each byte, and arrays of them. */
import { fromLatin1 } from '#base/bytes.ts';
import { escapeBytes } from '#protocol/resp/escapes.ts';
import { BaseConnection, type Command } from './base-connection.ts';
import { ReplyError, TransientError } from './errors.ts';
import { Refusal, ReplyParser, type Value } from './reply-parser.ts';

export type { Command, Value };

const MAX_ERROR_BYTES = 4096;
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'MOVED',
  'TRYAGAIN',
  'CLUSTERDOWN',
  'LOADING',
  'MASTERDOWN',
  'READONLY',
  'BUSY',
]);

export class Connection extends BaseConnection<Value | Refusal> {
  readonly #parser = new ReplyParser((reply) => this.#receive(reply));
  #onMessage: (message: Value) => void = () => {};

  async call<T extends Value = string>(command: Command): Promise<T> {
    const [reply] = await this.callAll([command]);
    if (!(reply instanceof Refusal)) return reply as T;
    const reason = reasonOf(reply);
    const message = `${this.label} refused ${command[0]}: ${reason}`;
    if (TRANSIENT_CODES.has(reply.code)) throw new TransientError(message);
    throw new ReplyError(message, String(command[0]), reason);
  }

  /** Passes on each reply that no call awaits, such as a Pub/Sub message. Resolves when the connection is closed. */
  listen(onMessage: (message: Value) => void): Promise<void> {
    this.#onMessage = onMessage;
    return this.untilClosed();
  }

  protected decode(chunk: Buffer): void {
    this.#parser.feed(chunk.toString('latin1'));
  }

  #receive(reply: Value | Refusal): void {
    if (this.isAwaitingReply) this.deliver(reply);
    // A server sends an error unasked to explain why it closes the connection.
    else if (reply instanceof Refusal) this.closeReason = reasonOf(reply);
    else this.#onMessage(reply);
  }
}

function reasonOf({ text }: Refusal): string {
  // The error for an unknown command repeats its arguments, which can be secret.
  const [start] = text.slice(0, MAX_ERROR_BYTES).split(', with args');
  return escapeBytes(fromLatin1(start));
}

export function pairsOf(flat: readonly string[]): [string, string][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
}

/** Converts a reply of alternating names and values. */
export function recordOf(flat: readonly string[]): Record<string, string> {
  return Object.fromEntries(pairsOf(flat));
}
