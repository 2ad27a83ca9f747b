/** Implements LMOVEM and BLMOVEM, which move several elements from either end of a list to either end of another. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import { listCommand, pureToken } from '#engine/commands/define.ts';
import { sameKey } from '#engine/commands/generic/move-key.ts';
import { mayMove, mayStore, replyIsLost } from '#engine/commands/memory-limits.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { listpackEntryBytes } from '#storage/data/list/listpack-bytes.ts';
import { blmove } from './blmove.ts';
import { AWAITED_SOURCE } from './blocking-move.ts';
import { findList, readEnd, replyElements } from './find-list.ts';
import { lmove } from './lmove.ts';

const LENGTH_BYTES = 4;
const TIMEOUT_AT = 5;

/** The arguments of the running command. */
const move = { fromHead: false, toHead: false, count: 1, isExact: false, keepsOrder: true };

/** Parses the ends into {@link move}. Writes an error and returns false if they are invalid. */
function readEnds({ args, reply }: CommandContext): boolean {
  const from = readEnd(args, 3);
  const to = readEnd(args, 4);
  move.fromHead = from === 'head';
  move.toHead = to === 'head';
  if (from !== undefined && to !== undefined) return true;
  reply.error(ERRORS.syntax);
  return false;
}

/** Like {@link readEnds}, for `[COUNT|EXACTLY count OBO|BULK]` at argument `at`. */
function readAmount({ args, reply }: CommandContext, at: number): boolean {
  move.count = 1;
  move.isExact = false;
  if (args.count === at) return true;
  let error: string = ERRORS.syntax;
  if (args.count === at + 3) {
    move.isExact = args.equalsIgnoreCase(at, 'EXACTLY');
    move.count = args.clampedInteger(at + 1) ?? 0;
    move.keepsOrder = args.equalsIgnoreCase(at + 2, 'BULK');
    const hasAmount = move.isExact || args.equalsIgnoreCase(at, 'COUNT');
    if (hasAmount && move.count < 1) error = ERRORS.countNotPositive;
    else if (hasAmount && (move.keepsOrder || args.equalsIgnoreCase(at + 2, 'OBO'))) return true;
  }
  reply.error(error);
  return false;
}

/** Returns true after writing a reply, which may be an error. Returns false if the source has too few elements. */
function moveElements(context: CommandContext, amountAt: number): boolean {
  const { args, keyspace, reply } = context;
  if (!readEnds(context) || !readAmount(context, amountAt)) return true;
  const found = findList(context, 1);
  if (found === 'refused') return true;
  const size = found === 'none' ? 0 : keyspace.lists.size;
  if (size < (move.isExact ? move.count : 1)) return false;
  if (findList(context, 2) === 'refused') return true;
  keyspace.peek(args.bytes, args.start(1), args.end(1));
  const count = Math.min(move.count, size);
  const first = move.fromHead ? 0 : size - count;
  const last = first + count - 1;
  const bytes = bytesOf(context, first, count);
  if (!mayStore(context, 2, count, bytes) || !mayMove(context, bytes)) return true;
  const pushesLastFirst = move.keepsOrder ? move.toHead : !move.fromHead;
  // The reply has the order of the destination.
  const isReversed = pushesLastFirst !== move.toHead;
  reply.array(count);
  replyElements(context, isReversed ? last : first, count, isReversed);
  if (replyIsLost(context)) return true;
  copyElements(context, pushesLastFirst ? last : first, count, pushesLastFirst);
  if (sameKey(context)) rotate(context, first, count, size);
  else transfer(context, first, count);
  keyspace.scratch.clear();
  return true;
}

function bytesOf({ keyspace: { lists } }: CommandContext, first: number, count: number): number {
  let bytes = 0;
  lists.seek(first);
  for (let left = count; left > 0; left--, lists.next()) bytes += lists.element.length;
  return bytes;
}

/** Copies elements of the open list to the scratch buffer, because a change can move them. */
function copyElements(
  { keyspace: { lists, scratch } }: CommandContext,
  from: number,
  count: number,
  backwards: boolean,
): void {
  const { element } = lists;
  scratch.clear();
  lists.seek(from);
  for (let left = count; left > 0; left--) {
    scratch.block(element.bytes, element.start, element.end);
    if (backwards) lists.previous();
    else lists.next();
  }
}

function pushCopies({ args, keyspace: { lists, scratch } }: CommandContext): void {
  const { bytes, length } = scratch;
  const keyStart = args.start(2);
  const keyEnd = args.end(2);
  let overheadBytes = 0;
  for (let at = 0; at < length;) {
    const start = at + LENGTH_BYTES;
    at = start + (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24));
    lists.push(args.bytes, keyStart, keyEnd, move.toHead, bytes, start, at, overheadBytes);
    overheadBytes += listpackEntryBytes(bytes, start, at) - (at - start);
  }
}

function transfer(context: CommandContext, first: number, count: number): void {
  const { args, keyspace } = context;
  // Push first, so that no element is lost if a push runs out of memory.
  pushCopies(context);
  keyspace.lists.removeRange(args.bytes, args.start(1), args.end(1), first, count);
  raise(context, move.toHead ? 'lpush' : 'rpush', 2);
  raiseShrunk(context, move.fromHead ? 'lpop' : 'rpop');
}

function rotate(context: CommandContext, first: number, count: number, size: number): void {
  const { args, keyspace } = context;
  // Remove first, because pushing first could briefly exceed the listpack limit. One element keeps the key alive.
  const removed = Math.min(count, size - 1);
  keyspace.lists.removeRange(args.bytes, args.start(1), args.end(1), first, removed);
  pushCopies(context);
  if (removed < count) keyspace.lists.pop(args.bytes, args.start(1), args.end(1), !move.toHead);
  raise(context, move.fromHead ? 'lpop' : 'rpop');
  raise(context, move.toHead ? 'lpush' : 'rpush');
}

function tryMove(context: CommandContext): boolean {
  return moveElements(context, TIMEOUT_AT + 1);
}

const AMOUNT = {
  name: 'how-many',
  type: 'block',
  flags: ['optional'],
  arguments: [
    {
      name: 'selector',
      type: 'oneof',
      arguments: [
        { name: 'count', type: 'integer', token: 'COUNT' },
        { name: 'exactly', type: 'integer', token: 'EXACTLY' },
      ],
    },
    { name: 'ordering', type: 'oneof', arguments: [pureToken('OBO'), pureToken('BULK')] },
  ],
} as const;

const MOVES = {
  since: '8.10.0',
  complexity: 'O(N), N = elements moved',
  keys: lmove.keys,
} as const;

export const lmovem = listCommand({
  ...MOVES,
  name: 'lmovem',
  arity: -5,
  summary: 'Moves several elements from either end of a list to either end of another.',
  flags: lmove.flags,
  arguments: [...(lmove.arguments ?? []), AMOUNT],
  run: (context) => {
    if (!moveElements(context, TIMEOUT_AT)) context.reply.nullArray();
  },
});

export const blmovem = listCommand({
  ...MOVES,
  name: 'blmovem',
  arity: -6,
  summary:
    'Moves several elements from either end of a list to either end of another, blocking while the source has too few.',
  flags: blmove.flags,
  arguments: [...(blmove.arguments ?? []), AMOUNT],
  run: (context) => {
    if (readEnds(context)) answerWithin(context, AWAITED_SOURCE, TIMEOUT_AT, tryMove);
  },
});
