/** Implements PFDEBUG, which inspects or converts the encoding of a HyperLogLog. */
import { hyperLogLogCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findHyperLogLog, loadRegisters, storeRegisters } from './find-hyperloglog.ts';
import { denseRegister, describeRuns, HEADER_BYTES, isDense, REGISTERS } from './registers.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findHyperLogLog(context, 2);
  if (found !== 'found') {
    if (found === 'none') reply.error(ERRORS.keyDoesNotExist);
    return;
  }
  const wasDense = isDense(keyspace.value);
  if (args.equalsIgnoreCase(1, 'ENCODING')) reply.simple(wasDense ? 'dense' : 'sparse');
  else if (args.equalsIgnoreCase(1, 'DECODE')) {
    if (wasDense) reply.error(ERRORS.denseHyperLogLog);
    else reply.bulkLatin1(describeRuns(keyspace.value));
  } else if (args.equalsIgnoreCase(1, 'TODENSE')) {
    if (wasDense || makeDense(context)) reply.integer(wasDense ? 0 : 1);
  } else if (args.equalsIgnoreCase(1, 'GETREG')) {
    if (wasDense || makeDense(context)) replyRegisters(context);
  } else reply.error(ERRORS.unknownPfdebug(args.text(1)));
}

/** Converts to the dense encoding. Writes an error and returns false if the string is corrupted. */
function makeDense(context: CommandContext): boolean {
  const registers = loadRegisters(context, true);
  if (registers.toDense()) {
    storeRegisters(context, 2, registers);
    return true;
  }
  context.reply.error(ERRORS.damagedHyperLogLog);
  return false;
}

function replyRegisters({ args, keyspace, reply }: CommandContext): void {
  keyspace.peek(args.bytes, args.start(2), args.end(2));
  const { bytes, start } = keyspace.value;
  reply.array(REGISTERS);
  for (let i = 0; i < REGISTERS; i++) {
    reply.integer(denseRegister(bytes, start + HEADER_BYTES, i));
  }
}

export const pfdebug = hyperLogLogCommand({
  name: 'pfdebug',
  arity: 3,
  since: '2.8.9',
  summary: 'Inspects or converts the internal encoding of a HyperLogLog.',
  complexity: 'O(N), N = bytes of the value',
  flags: ['write', 'denyoom', 'admin'],
  categories: ['admin', 'dangerous', 'hyperloglog', 'write'],
  keys: [oneKey(2, ['RW', 'access'])],
  arguments: [{ name: 'subcommand', type: 'string' }, KEY],
  run,
});
