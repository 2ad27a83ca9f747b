/** Implements HSET and HMSET, which set hash fields. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { hasValidVectors } from './check-vectors.ts';
import { findHash, setField } from './find-hash.ts';

/**
 * Sets the fields in arguments 2, 4 and so on. Returns the number of new fields, or undefined after writing an error.
 */
function setFields(context: CommandContext, command: string): number | undefined {
  const { args, reply } = context;
  if (args.count % 2 === 1) {
    reply.error(ERRORS.wrongArity(command));
    return undefined;
  }
  if (findHash(context) === 'refused' || !hasValidVectors(context, 2)) return undefined;
  let created = 0;
  for (let i = 2; i < args.count; i += 2) if (setField(context, i, i + 1)) created++;
  raise(context, 'hset');
  return created;
}

function runHset(context: CommandContext): void {
  const created = setFields(context, 'hset');
  if (created !== undefined) context.reply.integer(created);
}

function runHmset(context: CommandContext): void {
  if (setFields(context, 'hmset') !== undefined) context.reply.ok();
}

const SETS_FIELDS = {
  since: '2.0.0',
  complexity: 'O(N), N = fields given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'field', type: 'string' },
        { name: 'value', type: 'string' },
      ],
    },
  ],
} as const;

export const hset = hashCommand({
  ...SETS_FIELDS,
  name: 'hset',
  arity: -4,
  summary: 'Sets hash fields and returns the number of fields that are new.',
  run: runHset,
});

export const hmset = hashCommand({
  ...SETS_FIELDS,
  name: 'hmset',
  arity: -4,
  deprecated: { since: '4.0.0', replacedBy: '`HSET` with multiple field-value pairs' },
  summary: 'Sets hash fields like HSET, but replies with OK.',
  run: runHmset,
});
