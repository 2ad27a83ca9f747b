/** Implements PFADD, which adds elements to a HyperLogLog. */
import { hyperLogLogCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { element, hashElement } from './element-hash.ts';
import { findHyperLogLog, loadRegisters, storeRegisters } from './find-hyperloglog.ts';
import { denseRegister, HEADER_BYTES, isDense, STALE, STALE_AT } from './registers.ts';

const changed = new Uint8Array(2);

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findHyperLogLog(context, 1);
  if (found === 'refused') return;
  if (found === 'found' && isDense(keyspace.value)) {
    reply.integer(addToDense(context));
    return;
  }
  const registers = loadRegisters(context, found === 'found');
  let isChanged = found === 'none';
  for (let i = 2; i < args.count; i++) {
    hashElement(args.bytes, args.start(i), args.end(i));
    const raised = registers.raise(element.register, element.run);
    if (raised === null) {
      // Keep the elements that were added before the error, as Redis does.
      if (isChanged) storeRegisters(context, 1, registers);
      reply.error(ERRORS.damagedHyperLogLog);
      return;
    }
    isChanged ||= raised;
  }
  if (isChanged) {
    registers.markStale();
    storeRegisters(context, 1, registers);
    raise(context, 'pfadd');
  }
  reply.integer(isChanged ? 1 : 0);
}

/** Adds all elements in place, because a dense string is too long to copy. Returns 1 if a register changed. */
function addToDense(context: CommandContext): number {
  const { args, keyspace } = context;
  const { bytes } = args;
  const { value } = keyspace;
  const start = args.start(1);
  const end = args.end(1);
  let isChanged = 0;
  for (let i = 2; i < args.count; i++) {
    hashElement(bytes, args.start(i), args.end(i));
    const { register, run: raisedTo } = element;
    const from = value.start + HEADER_BYTES;
    if (denseRegister(value.bytes, from, register) >= raisedTo) continue;
    const bit = register * 6;
    const at = bit >>> 3;
    const shift = bit & 7;
    const pair = value.bytes[from + at] | (value.bytes[from + at + 1] << 8);
    const raised = (pair & ~(63 << shift)) | (raisedTo << shift);
    changed[0] = raised & 0xff;
    changed[1] = (raised >>> 8) & 0xff;
    // A 6-bit register fits in one byte if it starts at bit 0, 1 or 2.
    const count = shift > 2 ? 2 : 1;
    keyspace.overwrite(bytes, start, end, HEADER_BYTES + at, changed, 0, count);
    keyspace.peek(bytes, start, end);
    isChanged = 1;
  }
  const stale = value.bytes[value.start + STALE_AT];
  if (isChanged === 1 && (stale & STALE) === 0) {
    changed[0] = stale | STALE;
    keyspace.overwrite(bytes, start, end, STALE_AT, changed, 0, 1);
  }
  if (isChanged === 1) raise(context, 'pfadd');
  return isChanged;
}

export const pfadd = hyperLogLogCommand({
  name: 'pfadd',
  arity: -2,
  since: '2.8.9',
  summary: 'Adds elements to a HyperLogLog and reports whether it changed.',
  complexity: 'O(1) per element',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'element', type: 'string', flags: ['optional', 'multiple'] }],
  run,
});
