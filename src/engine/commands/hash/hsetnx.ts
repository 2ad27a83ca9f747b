/** Implements HSETNX, which sets a hash field if it does not exist. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { hasValidVectors } from './check-vectors.ts';
import { findField, findHash, setField } from './find-hash.ts';

function run(context: CommandContext): void {
  const found = findHash(context);
  if (found === 'refused' || !hasValidVectors(context, 2)) return;
  if (found === 'found' && findField(context, 2)) {
    context.reply.integer(0);
    return;
  }
  setField(context, 2, 3);
  raise(context, 'hset');
  context.reply.integer(1);
}

export const hsetnx = hashCommand({
  name: 'hsetnx',
  arity: 4,
  since: '2.0.0',
  summary: 'Sets a hash field if it does not exist yet.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'field', type: 'string' }, { name: 'value', type: 'string' }],
  run,
});
