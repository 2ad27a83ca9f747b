/** The expected failures of the Redis client. No message contains a password. */

export class RedisClientError extends Error {}

/** The request is invalid or unsafe, and has changed nothing. */
export class RefusedError extends RedisClientError {}

/** A failure that a failover or a slot migration can cause. An idempotent operation may be repeated. */
export class TransientError extends RedisClientError {}

/** The connection has ended. The commands without a reply may have run. */
export class ConnectionError extends TransientError {
  readonly reason: string;

  constructor(label: string, reason: string) {
    super(`no reply from ${label}: ${reason}`);
    this.reason = reason;
  }
}

/** An error reply. */
export class ReplyError extends RedisClientError {
  /** The name of the refused command. */
  readonly command: string;
  /** The server's own text, which begins with {@link code}. */
  readonly reply: string;
  /** The error prefix, such as `ERR` or `NOPERM`. */
  readonly code: string;
  /** The address in an `ASK <slot> <address>` reply. It is null for other codes. */
  readonly askAddress: string | null;

  constructor(message: string, command: string, reply: string) {
    super(message);
    const [code, , address = null] = reply.split(' ', 3);
    this.command = command;
    this.reply = reply;
    this.code = code;
    this.askAddress = code === 'ASK' ? address : null;
  }
}

export function hasCode(error: unknown, ...codes: string[]): error is ReplyError {
  return error instanceof ReplyError && codes.includes(error.code);
}

/** Resolves to null if the server replies with an error for which `isExpected` returns true. */
export async function orNull<T>(
  reply: Promise<T>,
  isExpected: (error: ReplyError) => boolean = () => true,
): Promise<T | null> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof ReplyError && isExpected(error)) return null;
    throw error;
  }
}

/**
 * Matches the text of an error reply, because an unknown command has only the generic code ERR. Holdfast names
 * `engineVersion` if a command needs a later one.
 */
export function isUnsupported(reply: string): boolean {
  return /unknown command|engineVersion/.test(reply);
}

/** Resolves to null if the server lacks the command. A missing permission is still an error. */
export function ifSupported<T>(reply: Promise<T>): Promise<T | null> {
  return orNull(reply, (error) => isUnsupported(error.reply));
}
