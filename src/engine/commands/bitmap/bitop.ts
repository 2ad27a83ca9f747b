/** Implements BITOP, which stores a bitwise combination of strings in a key. Redis 8.2 added four operations. */
import { viewOf } from '#base/copy.ts';
import { bitmapCommand, defineCommand, oneKey, remainingKeys } from '#engine/commands/define.ts';
import { mayWrite } from '#engine/commands/memory-limits.ts';
import { raise } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { type BitOperation, combineBits } from './bits.ts';

const OPERATIONS: readonly BitOperation[] = ['AND', 'OR', 'XOR', 'NOT'];
const LATER_OPERATIONS = ['DIFF', 'DIFF1', 'ANDOR', 'ONE'] as const;
const ALL_OPERATIONS = [...OPERATIONS, ...LATER_OPERATIONS];
const FIRST_SOURCE = 3;

type Operation = (typeof ALL_OPERATIONS)[number];

function run(context: CommandContext, operations: readonly Operation[]): void {
  const { args, keyspace, reply } = context;
  const operation = operations.find((one) => args.equalsIgnoreCase(1, one));
  if (operation === undefined || (operation === 'NOT' && args.count !== FIRST_SOURCE + 1)) {
    reply.error(operation === undefined ? ERRORS.syntax : ERRORS.bitopNot);
    return;
  }
  const comparesSources = operation === 'DIFF' || operation === 'DIFF1' || operation === 'ANDOR';
  if (comparesSources && args.count === FIRST_SOURCE + 1) {
    reply.error(ERRORS.bitopSources(operation));
    return;
  }
  keyspace.countsLookUps = true;
  let length = 0;
  for (let i = FIRST_SOURCE; i < args.count; i++) {
    const found = findString(context, i);
    if (found === 'refused') return;
    if (found === 'found') length = Math.max(length, keyspace.value.length);
  }
  if (!mayWrite(context, length, length)) return;
  const keyStart = args.start(2);
  const keyEnd = args.end(2);
  if (length === 0) {
    if (keyspace.delete(args.bytes, keyStart, keyEnd)) raise(context, 'del', 2);
  } else {
    const { scratch } = keyspace;
    scratch.clear();
    scratch.reserve(operation === 'ONE' ? 2 * length : length);
    if (operation === 'ONE') keepSingleBits(context, length);
    else if (comparesSources) compareWithOthers(context, operation, length);
    else combineSources(context, args, operation, length);
    keyspace.setString(args.bytes, keyStart, keyEnd, scratch.bytes, 0, length, 0, 'raw');
    scratch.clear();
    raise(context, 'set', 2);
  }
  reply.integer(length);
}

/** Writes the result (`length` bytes) to the scratch buffer. Shorter sources are padded with zeros. */
function combineSources(
  { keyspace }: CommandContext,
  args: Arguments,
  operation: BitOperation,
  length: number,
  first = FIRST_SOURCE,
): void {
  const { value, scratch } = keyspace;
  const { bytes } = scratch;
  const to = viewOf(bytes);
  for (let i = first; i < args.count; i++) {
    const type = keyspace.peek(args.bytes, args.start(i), args.end(i));
    const count = type === 'none' ? 0 : value.length;
    const isFirst = i === first;
    if (isFirst && operation !== 'NOT') {
      bytes.set(value.bytes.subarray(value.start, value.start + count));
    } else {
      combineBits(operation, to, value.view, value.start, count);
    }
    if (isFirst || operation === 'AND') bytes.fill(0, count, length);
  }
}

/** Returns the value of the source key in argument `at`, which is empty if the key is missing. */
function sourceAt({ args, keyspace }: CommandContext, at: number): Uint8Array {
  const type = keyspace.peek(args.bytes, args.start(at), args.end(at));
  const { bytes, start, end } = keyspace.value;
  return bytes.subarray(start, type === 'none' ? start : end);
}

/** Combines the first source with the OR of the others, in the scratch buffer. */
function compareWithOthers(context: CommandContext, operation: Operation, length: number): void {
  combineSources(context, context.args, 'OR', length, FIRST_SOURCE + 1);
  const { bytes } = context.keyspace.scratch;
  const first = sourceAt(context, FIRST_SOURCE);
  const firstMask = operation === 'DIFF1' ? 0xff : 0;
  const othersMask = operation === 'DIFF' ? 0xff : 0;
  for (let at = 0; at < first.length; at++)
    bytes[at] = (first[at] ^ firstMask) & (bytes[at] ^ othersMask);
  if (operation !== 'DIFF1') bytes.fill(0, first.length, length);
}

/** Writes the bits that exactly one source has to the scratch buffer. Its second half collects all bits seen. */
function keepSingleBits(context: CommandContext, length: number): void {
  const { bytes } = context.keyspace.scratch;
  bytes.fill(0, 0, 2 * length);
  for (let i = FIRST_SOURCE; i < context.args.count; i++) {
    const source = sourceAt(context, i);
    for (let at = 0; at < source.length; at++) {
      bytes[at] = (bytes[at] & ~source[at]) | (source[at] & ~bytes[length + at]);
      bytes[length + at] |= source[at];
    }
  }
}

function argumentsFor(operations: readonly Operation[]): ArgumentDoc[] {
  const tokens = operations.map(
    (token): ArgumentDoc => ({ name: token.toLowerCase(), type: 'pure-token', token }),
  );
  return [
    { name: 'operation', type: 'oneof', arguments: tokens },
    { name: 'destkey', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ];
}

export const bitop = bitmapCommand({
  name: 'bitop',
  arity: -4,
  since: '2.6.0',
  summary: 'Stores the bitwise AND, OR, XOR or NOT of strings in a key.',
  complexity: 'O(N), N = bytes of all sources',
  flags: ['write', 'denyoom'],
  keys: [oneKey(2, ['OW', 'update']), remainingKeys(3, ['RO', 'access'])],
  arguments: argumentsFor(OPERATIONS),
  run: (context) => run(context, OPERATIONS),
});

export const laterBitop = defineCommand({
  ...bitop,
  summary: 'Stores a bitwise combination of strings in a key.',
  arguments: argumentsFor(ALL_OPERATIONS),
  run: (context) => run(context, ALL_OPERATIONS),
});
