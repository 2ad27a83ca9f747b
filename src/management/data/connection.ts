/** A connection to one member that reads replies in bounded memory. It serves one caller at a time. */
import type { Duplex } from 'node:stream';
import { argumentOf, BaseConnection } from '#clients/redis/base-connection.ts';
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

export class BoundedConnection extends BaseConnection<Reply> {
  readonly #reader = new ReplyReader();
  #limits = DEFAULT_LIMITS;

  static async open(
    connecting: Promise<Duplex>,
    member: string,
    timeoutMs: number,
  ): Promise<BoundedConnection> {
    const opening = connecting.then((stream) => new BoundedConnection(stream, member));
    const connection = await within(timeoutMs, opening);
    if (connection !== null) return connection;
    opening.then((late) => late.close()).catch(() => undefined);
    throw new Error(timedOut(timeoutMs));
  }

  /** Sends a pipeline. If a reply is abandoned at a limit, it is the last one returned. */
  request(
    commands: readonly Command[],
    timeoutMs: number,
    limits: Partial<ReplyLimits> = {},
  ): Promise<Reply[]> {
    if (commands.length === 0) return Promise.resolve([]);
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
    const timer = setTimeout(() => this.close(timedOut(timeoutMs)), timeoutMs);
    const replies = this.callAll(commands.map((command) => command.map(argumentOf)));
    return replies.finally(() => clearTimeout(timer));
  }

  protected decode(chunk: Buffer): void {
    const reader = this.#reader;
    reader.feed(chunk);
    while (this.isAwaitingReply) {
      const reply = reader.read(this.#limits);
      if (reply === null) return;
      this.deliver(reply, reader.isAbandoned);
    }
    // Unread bytes would be mistaken for the next reply.
    if (reader.isAbandoned || reader.hasUnreadBytes) this.close();
  }
}

function timedOut(timeoutMs: number): string {
  return `timed out after ${timeoutMs / 1000} s`;
}
