/** Parses the bit offset argument of bitmap commands. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { parseInt64 } from '#protocol/resp/number.ts';

const HASH = 0x23;

/**
 * Parses argument `i` as a bit offset. Writes an error and returns -1 if it is invalid or beyond the maximum string
 * length. If `fieldBits` is given, the argument may be `#n`, the n-th field of that width.
 */
export function readBitOffset(context: CommandContext, i: number, fieldBits = 0): number {
  const { args, node } = context;
  const start = args.start(i);
  const counts = fieldBits > 0 && args.length(i) > 0 && args.bytes[start] === HASH;
  const given = parseInt64(args.bytes, counts ? start + 1 : start, args.end(i));
  const offset = typeof given === 'number' ? given * (counts ? fieldBits : 1) : -1;
  if (offset >= 0 && offset < node.settings.maxStringBytes * 8) return offset;
  context.reply.error(ERRORS.bitOffset);
  return -1;
}
