/** Implements MSETEX, which stores strings at several keys atomically, with an optional condition and expiry. */
import { KEY, pureToken, stringCommand } from '#engine/commands/define.ts';
import { expirationArgument, readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { setToArgument } from './find-string.ts';
import { readSetOptions } from './set-options.ts';

const FIRST_KEY = 2;

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const keyCount = args.clampedInteger(1) ?? 0;
  if (keyCount < 1 || keyCount > 0x7fff_ffff) {
    reply.error(ERRORS.invalidKeyCount);
    return;
  }
  const end = FIRST_KEY + keyCount * 2;
  const options = end > args.count ? null : readSetOptions(args, end, 'msetex');
  if (options === null) {
    reply.error(end > args.count ? ERRORS.missingPairs : ERRORS.syntax);
    return;
  }
  const { condition, keepExpiry, timeAt, timeForm } = options;
  const expiresAtMs =
    timeForm === null ? 0 : readTime(context, timeAt, TIME_FORMS[timeForm], 'msetex', true);
  if (expiresAtMs === undefined) return;
  if (condition !== null && !allKeysAre(context, end, condition === 'XX')) {
    reply.integer(0);
    return;
  }
  for (let i = FIRST_KEY; i < end; i += 2) {
    const keeps = keepExpiry && exists(context, i);
    setToArgument(context, i, i + 1, keeps ? keyspace.expiresAtMs : expiresAtMs);
    raise(context, 'set', i);
    if (timeForm !== null) raise(context, 'expire', i);
  }
  reply.integer(1);
}

/** Returns true if all keys before argument `end` exist or, if `present` is false, if none does. */
function allKeysAre(context: CommandContext, end: number, present: boolean): boolean {
  for (let i = FIRST_KEY; i < end; i += 2) if (exists(context, i) !== present) return false;
  return true;
}

function exists({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.findKey(args.bytes, args.start(i), args.end(i)) !== 'none';
}

export const msetex = stringCommand({
  name: 'msetex',
  arity: -4,
  since: '8.4.0',
  summary:
    'Stores strings at several keys atomically, with an optional condition and one expiry for all of them.',
  complexity: 'O(N), N = keys',
  flags: ['write', 'denyoom', 'movablekeys'],
  keys: [
    { flags: ['OW', 'update'], begin: { index: 1 }, find: { keyNumIndex: 0, first: 1, step: 2 } },
  ],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [KEY, { name: 'value', type: 'string' }],
    },
    {
      name: 'condition',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
    expirationArgument('KEEPTTL'),
  ],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  run,
});
