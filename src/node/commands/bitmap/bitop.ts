/** Implements BITOP, which stores the bitwise AND, OR, XOR or NOT of strings in a key. */
import { viewOf } from '#base/copy.ts';
import { mayWrite } from '#node/commands/memory-limits.ts';
import { raise } from '#node/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { findString } from '#node/commands/string/find-string.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { type BitOperation, combineBits } from './bits.ts';

const OPERATIONS: readonly BitOperation[] = ['AND', 'OR', 'XOR', 'NOT'];
const FIRST_SOURCE = 3;

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const operation = OPERATIONS.find((one) => args.equalsIgnoreCase(1, one));
  if (operation === undefined || (operation === 'NOT' && args.count !== FIRST_SOURCE + 1)) {
    reply.error(operation === undefined ? ERRORS.syntax : ERRORS.bitopNot);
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
    scratch.reserve(length);
    combineSources(context, args, operation, length);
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
): void {
  const { value, scratch } = keyspace;
  const { bytes } = scratch;
  const to = viewOf(bytes);
  for (let i = FIRST_SOURCE; i < args.count; i++) {
    const type = keyspace.peek(args.bytes, args.start(i), args.end(i));
    const count = type === 'none' ? 0 : value.length;
    const isFirst = i === FIRST_SOURCE;
    if (isFirst && operation !== 'NOT') {
      bytes.set(value.bytes.subarray(value.start, value.start + count));
    } else {
      combineBits(operation, to, value.view, value.start, count);
    }
    if (isFirst || operation === 'AND') bytes.fill(0, count, length);
  }
}

export const bitop: CommandSpec = {
  name: 'bitop',
  arity: -4,
  group: 'bitmap',
  since: '2.6.0',
  summary: 'Stores the bitwise AND, OR, XOR or NOT of strings in a key.',
  complexity: 'O(N), N = bytes of all sources',
  flags: ['write', 'denyoom'],
  categories: ['bitmap', 'write'],
  keys: [
    { flags: ['OW', 'update'], begin: { index: 2 }, find: { last: 0, step: 1, limit: 0 } },
    { flags: ['RO', 'access'], begin: { index: 3 }, find: { last: -1, step: 1, limit: 0 } },
  ],
  scope: 'keys',
  arguments: [
    {
      name: 'operation',
      type: 'oneof',
      arguments: [
        { name: 'and', type: 'pure-token', token: 'AND' },
        { name: 'or', type: 'pure-token', token: 'OR' },
        { name: 'xor', type: 'pure-token', token: 'XOR' },
        { name: 'not', type: 'pure-token', token: 'NOT' },
      ],
    },
    { name: 'destkey', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
};
