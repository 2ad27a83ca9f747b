/** Implements SETRANGE, which overwrites part of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findString } from './find-string.ts';
import { sizeAllowed } from './size-limit.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const offset = args.clampedInteger(2);
  if (offset === undefined || offset < 0) {
    reply.error(offset === undefined ? ERRORS.notInteger : ERRORS.offsetOutOfRange);
    return;
  }
  const found = findString(context, 1);
  if (found === 'refused') return;
  const length = found === 'none' ? 0 : keyspace.value.length;
  if (args.length(3) === 0) {
    reply.integer(length);
    return;
  }
  if (!sizeAllowed(context, offset + args.length(3), length)) return;
  const valueStart = args.start(3);
  const valueEnd = args.end(3);
  reply.integer(
    keyspace.overwrite(bytes, args.start(1), args.end(1), offset, bytes, valueStart, valueEnd),
  );
  raise(context, 'setrange');
}

export const setrange = stringCommand({
  name: 'setrange',
  arity: 4,
  since: '2.2.0',
  summary: 'Overwrites a string starting at an offset, filling any gap with zero bytes.',
  complexity: 'O(N), N = bytes written, including any gap',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [KEY, { name: 'offset', type: 'integer' }, { name: 'value', type: 'string' }],
  run,
});
