/** Implements TTL, PTTL, EXPIRETIME and PEXPIRETIME, which report when a key expires. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

/**
 * Replies with the key's TTL or expiry time, -1 if it has none, or -2 if the key does not exist. Seconds are rounded.
 */
function replyExpiry(
  { args, keyspace, reply }: CommandContext,
  unit: 'seconds' | 'milliseconds',
  relative: boolean,
): void {
  if (keyspace.findKey(args.bytes, args.start(1), args.end(1), false) === 'none') {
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

const READS_EXPIRY = {
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  ignoresValues: true,
  arguments: [KEY],
} as const;

export const ttl = genericCommand({
  ...READS_EXPIRY,
  name: 'ttl',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns the seconds until a key expires.',
  tips: ['nondeterministic_output'],
  run: (context) => replyExpiry(context, 'seconds', true),
});

export const pttl = genericCommand({
  ...READS_EXPIRY,
  name: 'pttl',
  arity: 2,
  since: '2.6.0',
  summary: 'Returns the milliseconds until a key expires.',
  tips: ['nondeterministic_output'],
  run: (context) => replyExpiry(context, 'milliseconds', true),
});

export const expiretime = genericCommand({
  ...READS_EXPIRY,
  name: 'expiretime',
  arity: 2,
  since: '7.0.0',
  summary: 'Returns the Unix time in seconds at which a key expires.',
  run: (context) => replyExpiry(context, 'seconds', false),
});

export const pexpiretime = genericCommand({
  ...READS_EXPIRY,
  name: 'pexpiretime',
  arity: 2,
  since: '7.0.0',
  summary: 'Returns the Unix time in milliseconds at which a key expires.',
  run: (context) => replyExpiry(context, 'milliseconds', false),
});
