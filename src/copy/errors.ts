/** The expected failures of a copy or a comparison. No message contains a password. */

export class CopyError extends Error {}

/** The request is invalid or unsafe, and no key was copied. */
export class RefusedError extends CopyError {}

/** A failure that a failover or a slot migration can cause. The operation may be repeated. */
export class TransientError extends CopyError {}

/** The server has no database with the requested index. */
export class NoDatabaseError extends CopyError {}

/** An error reply. */
export class ReplyError extends CopyError {}

/** Resolves to null if the server replies with an error that matches `pattern`. */
export async function orNull<T>(reply: Promise<T>, pattern = /./): Promise<T | null> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof ReplyError && pattern.test(error.message)) return null;
    throw error;
  }
}

/** Resolves to null if the server lacks the command. A missing permission is still an error. */
export function ifSupported<T>(reply: Promise<T>): Promise<T | null> {
  return orNull(reply, /unknown command|engineVersion/);
}
