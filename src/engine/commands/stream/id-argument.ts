/** Parses stream IDs in arguments, with the Redis error messages, and writes IDs to replies. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { LONGEST_ID_TEXT, type StreamId } from '#storage/data/stream/id.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';

const MINUS = 0x2d;
const PLUS = 0x2b;
const PARENTHESIS = 0x28;
/** Redis rejects longer IDs. */
const MAX_ID_BYTES = 127;

const text = new Uint8Array(LONGEST_ID_TEXT);

/** Parses argument `i` as an entry ID. Returns false without writing an error if it is invalid. */
export function parseId(args: Arguments, i: number, id: StreamId): boolean {
  return args.length(i) <= MAX_ID_BYTES && id.read(args.bytes, args.start(i), args.end(i));
}

/** Like {@link parseId}, but writes the error. */
export function readId({ args, reply }: CommandContext, i: number, id: StreamId): boolean {
  if (parseId(args, i, id)) return true;
  reply.error(ERRORS.invalidStreamId);
  return false;
}

/**
 * Validates the arguments from `first` onward with {@link readId}, so that errors are found before anything changes.
 */
export function checkIds(context: CommandContext, first: number, id: StreamId): boolean {
  for (let i = first; i < context.args.count; i++) if (!readId(context, i, id)) return false;
  return true;
}

/** Returns true if argument `i` is exactly this character. */
export function isCharacter(args: Arguments, i: number, character: number): boolean {
  return args.length(i) === 1 && args.bytes[args.start(i)] === character;
}

/**
 * Parses argument `i` as an ID, `-` (the lowest ID) or `+` (the highest ID). `missing` selects the sequence number if
 * the ID has none. Writes an error and returns false if it is invalid.
 */
export function readOpenId(
  { args, reply }: CommandContext,
  i: number,
  id: StreamId,
  missing: 'lowest' | 'highest' = 'lowest',
): boolean {
  if (isCharacter(args, i, MINUS)) id.setLowest();
  else if (isCharacter(args, i, PLUS)) id.setHighest();
  else if (
    args.length(i) > MAX_ID_BYTES ||
    !id.read(args.bytes, args.start(i), args.end(i), missing)
  ) {
    reply.error(ERRORS.invalidStreamId);
    return false;
  }
  return true;
}

/**
 * Parses argument `i` as the start of a range. A leading `(` makes it exclusive. Writes an error and returns false if
 * it is invalid.
 */
export function readRangeStart(context: CommandContext, i: number, id: StreamId): boolean {
  if (!isExclusive(context.args, i)) return readOpenId(context, i, id, 'lowest');
  if (!readExclusive(context, i, id, 'lowest')) return false;
  if (id.increment()) return true;
  context.reply.error(ERRORS.invalidRangeStart);
  return false;
}

/** Like {@link readRangeStart}, for the end of a range. */
export function readRangeEnd(context: CommandContext, i: number, id: StreamId): boolean {
  if (!isExclusive(context.args, i)) return readOpenId(context, i, id, 'highest');
  if (!readExclusive(context, i, id, 'highest')) return false;
  if (id.decrement()) return true;
  context.reply.error(ERRORS.invalidRangeEnd);
  return false;
}

function isExclusive(args: Arguments, i: number): boolean {
  return args.length(i) > 1 && args.bytes[args.start(i)] === PARENTHESIS;
}

function readExclusive(
  { args, reply }: CommandContext,
  i: number,
  id: StreamId,
  missing: 'lowest' | 'highest',
): boolean {
  const isId =
    args.length(i) <= MAX_ID_BYTES + 1 &&
    id.read(args.bytes, args.start(i) + 1, args.end(i), missing);
  if (!isId) reply.error(ERRORS.invalidStreamId);
  return isId;
}

/** Writes the ID as a bulk string. */
export function replyId(reply: ReplyWriter, id: StreamId): void {
  reply.bulk(text, 0, id.write(text, 0));
}
