/** Implements SETBIT, which changes one bit of a string and logs only the affected byte. */
import { bitmapCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { sizeAllowed } from '#engine/commands/string/size-limit.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { readBitOffset } from './bit-offset.ts';

const changed = new Uint8Array(1);

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const offset = readBitOffset(context, 2);
  if (offset < 0) return;
  const bit = args.integer(3);
  if (bit !== 0 && bit !== 1) {
    reply.error(ERRORS.bitValue);
    return;
  }
  const found = findString(context, 1);
  if (found === 'refused') return;
  const { value } = keyspace;
  const at = Math.floor(offset / 8);
  const mask = 0x80 >>> (offset % 8);
  const isWithin = found === 'found' && at < value.length;
  if (!isWithin && !sizeAllowed(context, at + 1, found === 'found' ? value.length : 0)) return;
  const old = isWithin ? value.bytes[value.start + at] : 0;
  const oldBit = (old & mask) === 0 ? 0 : 1;
  if (!isWithin || oldBit !== bit) {
    changed[0] = bit === 1 ? old | mask : old & ~mask;
    keyspace.overwrite(args.bytes, args.start(1), args.end(1), at, changed, 0, 1);
    raise(context, 'setbit');
  }
  reply.integer(oldBit);
}

export const setbit = bitmapCommand({
  name: 'setbit',
  arity: 4,
  since: '2.2.0',
  summary:
    'Sets one bit of a string, extending the string if needed, and returns the previous bit.',
  complexity: 'O(1), plus the bytes added to the string',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'offset', type: 'integer' }, { name: 'value', type: 'integer' }],
  run,
});
