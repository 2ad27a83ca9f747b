/** Implements HPERSIST, which removes the expiry of hash fields. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { expireField, FIELDS_ARGUMENT, findKeyAndField, firstFieldAt } from './field-arguments.ts';
import { findHash } from './find-hash.ts';

const NO_FIELD = -2;
const NO_EXPIRY = -1;

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (findHash(context) === 'refused') return;
  const first = firstFieldAt(context, 2);
  if (first === 0) return;
  reply.array(args.count - first);
  let updated = 0;
  for (let i = first; i < args.count; i++) {
    if (!findKeyAndField(context, i)) {
      reply.integer(NO_FIELD);
    } else if (keyspace.hashes.expiresAtMs === 0) {
      reply.integer(NO_EXPIRY);
    } else {
      expireField(context, i, 0);
      updated++;
      reply.integer(1);
    }
  }
  if (updated > 0) raise(context, 'hpersist');
}

export const hpersist = hashCommand({
  name: 'hpersist',
  arity: -5,
  since: '7.4.0',
  summary: 'Removes the expiry of hash fields.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [KEY, FIELDS_ARGUMENT],
  run,
});
