/** Helpers that look up a HyperLogLog key, load its registers and write back the changed bytes. */
import { sameBytes, viewOf } from '#base/copy.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { HEADER_BYTES, isHyperLogLog, Registers } from './registers.ts';

/**
 * Looks up the HyperLogLog named by argument `i`. Writes an error and returns 'refused' if the key holds anything else.
 */
export function findHyperLogLog(context: CommandContext, i: number): 'found' | 'none' | 'refused' {
  const found = findString(context, i);
  if (found !== 'found' || isHyperLogLog(context.keyspace.value)) return found;
  context.reply.error(ERRORS.notHyperLogLog);
  return 'refused';
}

const registers = new Registers();

/**
 * Returns modifiable registers for the most recently found key, or empty registers if it does not exist. The result is
 * valid until the next call.
 */
export function loadRegisters({ keyspace, node }: CommandContext, keyExists: boolean): Registers {
  registers.maxSparseBytes = node.settings.maxSparseBytes;
  if (keyExists) registers.load(keyspace.value);
  else registers.clear();
  return registers;
}

/**
 * Stores the changed registers in the key in argument `i`, which must be the most recently looked-up key. Only the
 * bytes that differ are logged.
 */
export function storeRegisters(
  { args, keyspace }: CommandContext,
  i: number,
  { bytes, length, changedFrom, isFromKey }: Registers,
): void {
  const key = args.bytes;
  const start = args.start(i);
  const end = args.end(i);
  const { value } = keyspace;
  if (!isFromKey || value.length > length) {
    const expiresAtMs = isFromKey ? keyspace.expiresAtMs : 0;
    keyspace.setString(key, start, end, bytes, 0, length, expiresAtMs, 'raw');
    return;
  }
  const oldLength = value.length;
  const old = value.bytes;
  const from = value.start;
  // Compare the header and the registers separately, so that the bytes between two changes are not logged.
  const isHeaderSame = sameBytes(value.view, from, viewOf(bytes), 0, HEADER_BYTES);
  const headerFrom = isHeaderSame
    ? HEADER_BYTES
    : firstDifference(old, from, bytes, 0, HEADER_BYTES);
  const bodyFrom = firstDifference(old, from, bytes, changedFrom, oldLength);
  let bodyEnd = length;
  if (length === oldLength) {
    while (bodyEnd > bodyFrom && old[from + bodyEnd - 1] === bytes[bodyEnd - 1]) bodyEnd--;
  }
  if (bodyEnd > bodyFrom) keyspace.overwrite(key, start, end, bodyFrom, bytes, bodyFrom, bodyEnd);
  if (headerFrom < HEADER_BYTES) {
    keyspace.overwrite(key, start, end, headerFrom, bytes, headerFrom, HEADER_BYTES);
  }
}

function firstDifference(
  old: Uint8Array,
  oldStart: number,
  bytes: Uint8Array,
  from: number,
  to: number,
): number {
  let at = from;
  while (at < to && old[oldStart + at] === bytes[at]) at++;
  return at;
}
