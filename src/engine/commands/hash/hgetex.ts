/** Implements HGETEX, which returns the values of hash fields and can change their expiry. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { expirationArgument, TIME_FORMS, TIME_OPTIONS } from '#engine/commands/expiry.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import {
  expireField,
  FIELDS_ARGUMENT,
  findKeyAndField,
  firstFieldAt,
  readFieldTime,
} from './field-arguments.ts';
import { findHash, mayExpireFields, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  keyspace.countsLookUps = true;
  if (findHash(context) === 'refused') return;
  const option = TIME_OPTIONS.find((one) => args.equalsIgnoreCase(2, one));
  const persists = args.equalsIgnoreCase(2, 'PERSIST');
  let expiresAtMs: number | undefined = 0;
  if (option !== undefined) {
    expiresAtMs = readFieldTime(context, 3, TIME_FORMS[option], 'hgetex');
    if (expiresAtMs === undefined) return;
  }
  const first = firstFieldAt(context, option === undefined ? 2 + Number(persists) : 4);
  if (first === 0 || (option !== undefined && !mayExpireFields(context))) return;
  reply.array(args.count - first);
  let updated = 0;
  let deleted = 0;
  for (let i = first; i < args.count; i++) {
    if (!findKeyAndField(context, i)) {
      reply.null();
      continue;
    }
    replyFieldValue(context);
    const changes = option !== undefined || (persists && keyspace.hashes.expiresAtMs !== 0);
    if (!changes) continue;
    if (expireField(context, i, expiresAtMs) === 'deleted') deleted++;
    else updated++;
  }
  if (updated > 0) raise(context, persists ? 'hpersist' : 'hexpire');
  else if (deleted > 0) raiseShrunk(context, 'hdel');
}

export const hgetex = hashCommand({
  name: 'hgetex',
  arity: -5,
  since: '8.0.0',
  summary: 'Returns the values of hash fields and optionally sets or removes their expiry.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, expirationArgument('PERSIST'), FIELDS_ARGUMENT],
  run,
});
