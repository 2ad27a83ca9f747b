/** Implements PFMERGE, which merges several HyperLogLogs into one. */
import { hyperLogLogCommand, oneKey, remainingKeys } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findHyperLogLog, loadRegisters, storeRegisters } from './find-hyperloglog.ts';
import { isDense, REGISTERS, mergeInto } from './registers.ts';

const union = new Uint8Array(REGISTERS);

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  keyspace.countsLookUps = true;
  let anyDense = false;
  union.fill(0);
  for (let i = 1; i < args.count; i++) {
    const found = findHyperLogLog(context, i);
    if (found === 'refused') return;
    if (found === 'none') continue;
    anyDense ||= isDense(keyspace.value);
    if (!mergeInto(union, keyspace.value)) {
      reply.error(ERRORS.damagedHyperLogLog);
      return;
    }
  }
  const isThere = keyspace.peek(args.bytes, args.start(1), args.end(1)) !== 'none';
  const registers = loadRegisters(context, isThere);
  if (anyDense) registers.toDense();
  for (let i = 0; i < REGISTERS; i++) if (union[i] > 0) registers.raise(i, union[i]);
  registers.markStale();
  storeRegisters(context, 1, registers);
  raise(context, 'pfadd');
  reply.ok();
}

export const pfmerge = hyperLogLogCommand({
  name: 'pfmerge',
  arity: -2,
  since: '2.8.9',
  summary: 'Merges HyperLogLogs into a destination key, keeping the elements that it already has.',
  complexity: 'O(N), N = keys, with a large constant',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'access', 'insert']), remainingKeys(2, ['RO', 'access'])],
  arguments: [
    { name: 'destkey', type: 'key', keySpecIndex: 0 },
    { name: 'sourcekey', type: 'key', keySpecIndex: 1, flags: ['optional', 'multiple'] },
  ],
  run,
});
