/** Implements LCS, which finds the longest common subsequence of two strings. */
import { optionalToken, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MAX_STRING_BYTES } from './size-limit.ts';
import {
  type CommonSubsequence,
  longestCommonSubsequence,
  redisTableBytes,
  workingBytes,
} from './subsequence.ts';

interface LcsOptions {
  lengthOnly: boolean;
  indexes: boolean;
  withLengths: boolean;
  minMatchLength: number;
}

function run(context: CommandContext): void {
  const { reply } = context;
  const a = viewOfString(context, 1);
  const b = viewOfString(context, 2);
  if (a === null || b === null) {
    reply.error(ERRORS.lcsNotStrings);
    return;
  }
  const options = readOptions(context);
  if (options === null) return;
  if (options.indexes && options.lengthOnly) {
    reply.error(ERRORS.lcsLengthAndIndexes);
    return;
  }
  if (redisTableBytes(a.length, b.length) > MAX_STRING_BYTES) {
    reply.error(ERRORS.lcsMemory);
    return;
  }
  if (workingBytes(a.length, b.length) > context.session.limits.replyBytes) {
    reply.limitError(ERRORS.resultTooLarge);
    return;
  }
  const common = longestCommonSubsequence(a, b);
  if (options.indexes) replyRuns(context, common, options);
  else if (options.lengthOnly) reply.integer(common.length);
  else reply.bulk(common.bytes);
}

/** Returns the string of the key in argument `i`: empty if the key does not exist, or null if it has another type. */
function viewOfString({ args, keyspace }: CommandContext, i: number): Uint8Array | null {
  const type = keyspace.find(args.bytes, args.start(i), args.end(i));
  if (type === 'none') return new Uint8Array(0);
  if (type !== 'string') return null;
  const { value } = keyspace;
  return value.bytes.subarray(value.start, value.end);
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions({ args, reply }: CommandContext): LcsOptions | null {
  const options = { lengthOnly: false, indexes: false, withLengths: false, minMatchLength: 0 };
  for (let i = 3; i < args.count; i++) {
    if (args.equalsIgnoreCase(i, 'IDX')) options.indexes = true;
    else if (args.equalsIgnoreCase(i, 'LEN')) options.lengthOnly = true;
    else if (args.equalsIgnoreCase(i, 'WITHMATCHLEN')) options.withLengths = true;
    else if (args.equalsIgnoreCase(i, 'MINMATCHLEN') && i + 1 < args.count) {
      const least = args.clampedInteger(++i);
      if (least === undefined) {
        reply.error(ERRORS.notInteger);
        return null;
      }
      options.minMatchLength = Math.max(0, least);
    } else {
      reply.error(ERRORS.syntax);
      return null;
    }
  }
  return options;
}

function replyRuns(
  { reply }: CommandContext,
  common: CommonSubsequence,
  { minMatchLength, withLengths }: LcsOptions,
): void {
  const runs = common.runs.filter((r) => r.aEnd - r.aStart + 1 >= minMatchLength);
  reply.map(2);
  reply.bulkLatin1('matches');
  reply.array(runs.length);
  for (const { aStart, aEnd, bStart, bEnd } of runs) {
    reply.array(withLengths ? 3 : 2);
    reply.array(2);
    reply.integer(aStart);
    reply.integer(aEnd);
    reply.array(2);
    reply.integer(bStart);
    reply.integer(bEnd);
    if (withLengths) reply.integer(aEnd - aStart + 1);
  }
  reply.bulkLatin1('len');
  reply.integer(common.length);
}

export const lcs = stringCommand({
  name: 'lcs',
  arity: -3,
  since: '7.0.0',
  summary: 'Returns the longest common subsequence of two strings, its length or its positions.',
  complexity: 'O(N*M), N and M = lengths of the strings',
  flags: ['readonly'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 1, step: 1, limit: 0 } }],
  arguments: [
    { name: 'key1', type: 'key', keySpecIndex: 0 },
    { name: 'key2', type: 'key', keySpecIndex: 0 },
    optionalToken('LEN'),
    optionalToken('IDX'),
    { name: 'min-match-len', type: 'integer', token: 'MINMATCHLEN', flags: ['optional'] },
    optionalToken('WITHMATCHLEN'),
  ],
  run,
});
