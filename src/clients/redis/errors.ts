/**
 * The expected failures of this client, and of the copies and comparisons that use it. No message contains a password.
 */

export class CopyError extends Error {}

/** The request is invalid or unsafe, and no key was copied. */
export class RefusedError extends CopyError {}

/** A failure that a failover or a slot migration can cause. The operation may be repeated. */
export class TransientError extends CopyError {}

/** The server has no database with the requested index. */
export class NoDatabaseError extends CopyError {}

/** An error reply. */
export class ReplyError extends CopyError {
  /** The name of the refused command. */
  readonly command: string;
  /** The server's own text, which begins with {@link code}. */
  readonly reply: string;

  constructor(message: string, command: string, reply: string) {
    super(message);
    this.command = command;
    this.reply = reply;
  }

  /** The error prefix, such as `ERR` or `NOPERM`. */
  get code(): string {
    return this.reply.split(' ', 1)[0];
  }
}

export function hasCode(error: unknown, ...codes: string[]): error is ReplyError {
  return error instanceof ReplyError && codes.includes(error.code);
}

/** Resolves to null if the server replies with an error that matches `pattern`. */
export async function orNull<T>(reply: Promise<T>, pattern = /./): Promise<T | null> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof ReplyError && pattern.test(error.reply)) return null;
    throw error;
  }
}

const UNSUPPORTED = /unknown command|engineVersion/;

export function isUnsupported(reply: string): boolean {
  return UNSUPPORTED.test(reply);
}

/** Resolves to null if the server lacks the command. A missing permission is still an error. */
export function ifSupported<T>(reply: Promise<T>): Promise<T | null> {
  return orNull(reply, UNSUPPORTED);
}
