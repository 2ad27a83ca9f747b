/** Implements GETBIT, which returns one bit of a string. */
import { bitmapCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { readBitOffset } from './bit-offset.ts';

function run(context: CommandContext): void {
  const offset = readBitOffset(context, 2);
  if (offset < 0) return;
  const found = findString(context, 1);
  if (found === 'refused') return;
  const { value } = context.keyspace;
  const at = Math.floor(offset / 8);
  const isThere = found === 'found' && at < value.length;
  context.reply.integer(isThere ? (value.bytes[value.start + at] >>> (7 - (offset % 8))) & 1 : 0);
}

export const getbit = bitmapCommand({
  name: 'getbit',
  arity: 3,
  since: '2.2.0',
  summary: 'Returns one bit of a string, or 0 if the offset is past the end.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'offset', type: 'integer' }],
  run,
});
