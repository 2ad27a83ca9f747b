/** A connection to one member. It serves one caller at a time, and closes after any failure. */
import type { Duplex } from 'node:stream';
import type { Reply } from '#management/model/data/reply.ts';
import { type ReplyLimits, ReplyReader } from '#management/model/data/reply-reader.ts';
import { within } from '#management/within.ts';

export type Command = readonly (string | number | Uint8Array)[];

const DEFAULT_LIMITS: ReplyLimits = {
  stringBytes: 4096,
  values: 20_000,
  keptBytes: 1024 * 1024,
  skippedBytes: 16 * 1024 * 1024,
};
const CRLF = Buffer.from('\r\n');

export class Connection {
  readonly #stream: Duplex;
  readonly #reader: ReplyReader;

  static async open(connecting: Promise<Duplex>, timeoutMs: number): Promise<Connection> {
    const opening = connecting.then((stream) => new Connection(stream));
    try {
      return await orTimeout(timeoutMs, opening);
    } catch (error) {
      opening.then((late) => late.close()).catch(() => undefined);
      throw error;
    }
  }

  private constructor(stream: Duplex) {
    this.#stream = stream;
    this.#reader = new ReplyReader(stream);
    stream.on('error', () => this.close());
  }

  /** Unread bytes would be mistaken for the next reply. */
  get isUsable(): boolean {
    const { readable, writable, readableLength } = this.#stream;
    return readable && writable && readableLength === 0;
  }

  /** Sends a pipeline. If a reply is abandoned at a limit, it is the last one returned. */
  async send(
    commands: readonly Command[],
    timeoutMs: number,
    limits: Partial<ReplyLimits> = {},
  ): Promise<Reply[]> {
    try {
      this.#stream.write(Buffer.concat(commands.flatMap(encode)));
      return await orTimeout(
        timeoutMs,
        this.#read(commands.length, { ...DEFAULT_LIMITS, ...limits }),
      );
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#stream.destroy();
  }

  async #read(count: number, limits: ReplyLimits): Promise<Reply[]> {
    const replies: Reply[] = [];
    while (replies.length < count && !this.#reader.isAbandoned) {
      replies.push(await this.#reader.read(limits));
    }
    if (this.#reader.isAbandoned) this.close();
    return replies;
  }
}

function encode(command: Command): Uint8Array[] {
  const words = command.map((word) => (typeof word === 'object' ? word : Buffer.from(`${word}`)));
  return [
    Buffer.from(`*${words.length}\r\n`),
    ...words.flatMap((word) => [Buffer.from(`$${word.length}\r\n`), word, CRLF]),
  ];
}

async function orTimeout<Result>(timeoutMs: number, work: Promise<Result>): Promise<Result> {
  const result = await within(timeoutMs, work);
  if (result === null) throw new Error(`timed out after ${timeoutMs / 1000} s`);
  return result;
}
