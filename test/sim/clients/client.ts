/** Simulates a client's connection to one member, and parses the replies that it receives. */
import { latin1 } from '#base/bytes.ts';
import type { ClientConnection, ClientHandler } from '#node/shard/ports.ts';

export type Reply = string | number | null | Reply[] | ReplyError;

export class ReplyError {
  readonly line: string;

  constructor(line: string) {
    this.line = line;
  }
}

/** Returns the memberId that an error line redirects to, or '' if it is not a redirect. */
export function movedTo(line: string): string {
  return /^MOVED \d+ ([^:]+):/.exec(line)?.[1] ?? '';
}

/** The simulated counterpart of a client socket. It parses the member's output immediately. */
export class SimConnection implements ClientConnection {
  readonly id: number;
  readonly remoteAddress = '127.0.0.1:1000';
  readonly localAddress = '127.0.0.1:6379';
  readonly tls = false;
  readonly listener = 'client';
  bufferedBytes = 0;
  readonly replies: Reply[] = [];
  /** Every command that was sent, in order. The n-th reply belongs to the n-th command. */
  readonly sent: (readonly string[])[] = [];
  /** The number of complete replies received. */
  answered = 0;
  closedByMember = false;
  paused = false;
  handler: ClientHandler | null = null;
  #text = '';
  readonly #deliver: (run: () => void) => void;
  /** Called when the connection closes. */
  onClosed: () => void = () => {};
  /** Called for each complete reply. */
  onReply: (reply: Reply) => void = (reply) => this.replies.push(reply);
  /** Called before {@link onReply} with the zero-based number of the command that is answered. */
  onLeaving: (ordinal: number) => void = () => {};

  /** @param deliver passes the client's input to the member, as soon as the member is running. */
  constructor(id: number, deliver: (run: () => void) => void) {
    this.id = id;
    this.#deliver = deliver;
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    this.#text += latin1(bytes, start, end);
    for (;;) {
      const parsed = parse(this.#text, 0);
      if (parsed === null) return;
      const isPush = this.#text.startsWith('>');
      this.#text = this.#text.slice(parsed.end);
      if (!isPush) this.onLeaving(this.answered++);
      this.onReply(parsed.reply);
    }
  }

  /** Sends one command. */
  command(...words: string[]): void {
    this.commands([words]);
  }

  /** Sends several commands in one write. Each character is one byte. */
  commands(commands: readonly (readonly string[])[]): void {
    let out = '';
    for (const words of commands) {
      this.sent.push(words);
      out += `*${words.length}\r\n`;
      for (const word of words) out += `$${word.length}\r\n${word}\r\n`;
    }
    const { buffer, byteOffset, length } = Buffer.from(out, 'latin1');
    const bytes = new Uint8Array(buffer, byteOffset, length);
    this.#deliver(() => this.handler?.data(bytes, 0, bytes.length));
  }

  /** Closes the connection from the client's side. */
  leave(): void {
    this.#deliver(() => this.destroy());
  }

  close(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.closedByMember) return;
    this.closedByMember = true;
    this.handler?.closed();
    this.onClosed();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }
}

/** Parses the reply that starts at `at`. Returns null if it is incomplete. */
function parse(text: string, at: number): { reply: Reply; end: number } | null {
  const lineEnd = text.indexOf('\r\n', at);
  if (lineEnd < 0) return null;
  const line = text.slice(at + 1, lineEnd);
  const after = lineEnd + 2;
  switch (text[at]) {
    case '+':
      return { reply: line, end: after };
    case '-':
      return { reply: new ReplyError(line), end: after };
    case ':':
      return { reply: Number(line), end: after };
    case '$': {
      const length = Number(line);
      if (length < 0) return { reply: null, end: after };
      if (text.length < after + length + 2) return null;
      return { reply: text.slice(after, after + length), end: after + length + 2 };
    }
    case '_':
      return { reply: null, end: after };
    case '%':
    case '>':
    case '*': {
      const count = text[at] === '%' ? 2 * Number(line) : Number(line);
      if (count < 0) return { reply: null, end: after };
      const items: Reply[] = [];
      let end = after;
      for (let i = 0; i < count; i++) {
        const item = parse(text, end);
        if (item === null) return null;
        items.push(item.reply);
        end = item.end;
      }
      return { reply: items, end };
    }
    default:
      throw new Error(`not a reply: ${JSON.stringify(text.slice(at, at + 40))}`);
  }
}
