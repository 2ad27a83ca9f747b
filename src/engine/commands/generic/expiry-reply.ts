/** The shared implementation of TTL, PTTL, EXPIRETIME and PEXPIRETIME. */
import type { CommandContext } from '#engine/commands/spec.ts';

/**
 * Replies with the key's TTL or expiry time, -1 if it has none, or -2 if the key does not exist. Seconds are rounded.
 */
export function replyExpiry(
  { args, keyspace, reply }: CommandContext,
  unit: 'seconds' | 'milliseconds',
  relative: boolean,
): void {
  if (keyspace.inspect(args.bytes, args.start(1), args.end(1)) === 'none') {
    reply.integer(-2);
    return;
  }
  const { expiresAtMs } = keyspace;
  if (expiresAtMs === 0) {
    reply.integer(-1);
    return;
  }
  const timeMs = relative ? Math.max(0, expiresAtMs - keyspace.nowMs) : expiresAtMs;
  reply.integer(unit === 'seconds' ? Math.floor((timeMs + 500) / 1000) : Math.floor(timeMs));
}
