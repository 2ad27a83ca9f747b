/** Implements LPOS, which returns the indexes of matching list elements. */
import { equalBytes } from '#base/bytes.ts';
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList } from './find-list.ts';

const MIN_RANK = -0x7fff_ffff_ffff_ffffn;

interface Options {
  /** The 1-based number of the first match to return. A negative rank searches from the tail. */
  rank: number;
  /** The number of matches to return. 0 means all; -1 means one, returned without an array. */
  count: number;
  /** The maximum number of elements to compare. 0 means all. */
  maxLength: number;
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions(context: CommandContext): Options | null {
  const options: Options = { rank: 1, count: -1, maxLength: 0 };
  for (let i = 3; i < context.args.count; i += 2) {
    const error = readOption(context.args, i, options);
    if (error === null) continue;
    context.reply.error(error);
    return null;
  }
  return options;
}

/** Parses the option at argument `i`. Returns an error message, or null on success. */
function readOption(args: Arguments, i: number, options: Options): string | null {
  if (i + 1 === args.count) return ERRORS.syntax;
  const value = args.clampedInteger(i + 1);
  if (args.equalsIgnoreCase(i, 'RANK')) {
    if (value === undefined) return ERRORS.notInteger;
    if (value === 0) return ERRORS.zeroRank;
    if ((args.integer(i + 1) ?? 0) < MIN_RANK) return ERRORS.outOfLongRange;
    options.rank = value;
    return null;
  }
  if (args.equalsIgnoreCase(i, 'COUNT')) {
    if (value === undefined || value < 0) return ERRORS.negativeCount;
    options.count = value;
    return null;
  }
  if (args.equalsIgnoreCase(i, 'MAXLEN')) {
    if (value === undefined || value < 0) return ERRORS.negativeMaximumLength;
    options.maxLength = value;
    return null;
  }
  return ERRORS.syntax;
}

function run(context: CommandContext): void {
  const { reply } = context;
  const options = readOptions(context);
  if (options === null) return;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'found') replyPositions(context, options);
  else if (options.count === -1) reply.null();
  else reply.array(0);
}

/** Writes the indexes at which the most recently found list contains argument 2. */
function replyPositions({ args, keyspace, reply }: CommandContext, options: Options): void {
  const { lists } = keyspace;
  const { element, size } = lists;
  const { bytes } = args;
  const start = args.start(2);
  const end = args.end(2);
  const fromTail = options.rank < 0;
  const wanted = options.count === 0 ? size : Math.abs(options.count);
  const scanLimit = options.maxLength === 0 || options.maxLength > size ? size : options.maxLength;
  const at = reply.beginArray();
  let toSkip = Math.abs(options.rank) - 1;
  let matches = 0;
  lists.seek(fromTail ? size - 1 : 0);
  for (let scanned = 0; scanned < scanLimit && matches < wanted; scanned++) {
    if (scanned > 0) {
      if (fromTail) lists.previous();
      else lists.next();
    }
    if (!equalBytes(bytes, start, end, element.bytes, element.start, element.end)) continue;
    if (toSkip-- > 0) continue;
    reply.integer(fromTail ? size - 1 - scanned : scanned);
    matches++;
  }
  if (options.count !== -1) reply.endArray(at, matches);
  else if (matches === 0) reply.null();
}

export const lpos = listCommand({
  name: 'lpos',
  arity: -3,
  since: '6.0.6',
  summary: 'Returns the indexes of the list elements that equal a value.',
  complexity: 'O(N), N = elements compared; RANK, COUNT and MAXLEN can reduce N',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'element', type: 'string' },
    { name: 'rank', type: 'integer', token: 'RANK', flags: ['optional'] },
    { name: 'num-matches', type: 'integer', token: 'COUNT', flags: ['optional'] },
    { name: 'len', type: 'integer', token: 'MAXLEN', flags: ['optional'] },
  ],
  run,
});
