/** Implements HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME, which report when hash fields expire. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { TIME_FORMS, type TimeForm } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { FIELDS_ARGUMENT, firstFieldAt } from './field-arguments.ts';
import { findField, findHash } from './find-hash.ts';

const NO_FIELD = -2;
const NO_EXPIRY = -1;

function replyFieldTimes(context: CommandContext, { unit, relative }: TimeForm): void {
  const { args, keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  const first = firstFieldAt(context, 2);
  if (first === 0) return;
  reply.array(args.count - first);
  for (let i = first; i < args.count; i++) {
    if (found === 'none' || !findField(context, i)) {
      reply.integer(NO_FIELD);
      continue;
    }
    const { expiresAtMs } = keyspace.hashes;
    const time = expiresAtMs - (relative ? keyspace.nowMs : 0);
    if (expiresAtMs === 0) reply.integer(NO_EXPIRY);
    else reply.integer(unit === 'seconds' ? Math.ceil(time / 1000) : time);
  }
}

const READS_EXPIRY = {
  since: '7.4.0',
  complexity: 'O(N), N = fields named',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, FIELDS_ARGUMENT],
} as const;

export const httl = hashCommand({
  ...READS_EXPIRY,
  name: 'httl',
  arity: -5,
  summary: 'Returns the remaining time to live of hash fields in seconds.',
  tips: ['nondeterministic_output'],
  run: (context) => replyFieldTimes(context, TIME_FORMS.EX),
});

export const hpttl = hashCommand({
  ...READS_EXPIRY,
  name: 'hpttl',
  arity: -5,
  summary: 'Returns the remaining time to live of hash fields in milliseconds.',
  tips: ['nondeterministic_output'],
  run: (context) => replyFieldTimes(context, TIME_FORMS.PX),
});

export const hexpiretime = hashCommand({
  ...READS_EXPIRY,
  name: 'hexpiretime',
  arity: -5,
  summary: 'Returns the expiry of hash fields as Unix times in seconds.',
  run: (context) => replyFieldTimes(context, TIME_FORMS.EXAT),
});

export const hpexpiretime = hashCommand({
  ...READS_EXPIRY,
  name: 'hpexpiretime',
  arity: -5,
  summary: 'Returns the expiry of hash fields as Unix times in milliseconds.',
  run: (context) => replyFieldTimes(context, TIME_FORMS.PXAT),
});
