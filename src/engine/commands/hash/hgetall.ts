/** Implements HGETALL, HKEYS and HVALS, which return all fields of a hash, their values, or both. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash, replyField, replyFieldValue } from './find-hash.ts';

function runHgetall(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.map(0);
    return;
  }
  const { hashes } = keyspace;
  reply.map(hashes.size);
  for (let more = hashes.first(); more; more = hashes.next()) {
    replyField(context);
    replyFieldValue(context);
  }
}

function runHkeys(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.array(0);
    return;
  }
  const { hashes } = keyspace;
  reply.array(hashes.size);
  for (let more = hashes.first(); more; more = hashes.next()) replyField(context);
}

function runHvals(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.array(0);
    return;
  }
  const { hashes } = keyspace;
  reply.array(hashes.size);
  for (let more = hashes.first(); more; more = hashes.next()) replyFieldValue(context);
}

const READS_ALL = {
  since: '2.0.0',
  complexity: 'O(N), N = fields of the hash',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output_order'],
} as const;

export const hgetall = hashCommand({
  ...READS_ALL,
  name: 'hgetall',
  arity: 2,
  summary: 'Returns every field of a hash with its value.',
  run: runHgetall,
});

export const hkeys = hashCommand({
  ...READS_ALL,
  name: 'hkeys',
  arity: 2,
  summary: 'Lists the field names of a hash.',
  run: runHkeys,
});

export const hvals = hashCommand({
  ...READS_ALL,
  name: 'hvals',
  arity: 2,
  summary: 'Lists the values of a hash, without the field names.',
  run: runHvals,
});
