/** Implements the admission checks that need no connection state, such as finding the slot of a command's keys. */
import { withAlternative } from '#engine/commands/alternatives.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { AdmittedKeys } from '#storage/keyspace/admitted-keys.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS, quotable } from '#protocol/resp/errors.ts';
import type { Transaction } from './transaction.ts';

/** The command names no key. */
export const NO_SLOT = -1;
/** More than one slot among the keys. */
export const CROSS_SLOT = -2;
/** The command does not touch the keyspace, so any member can run it. */
export const NO_KEYSPACE = -3;

const SPACE = 0x20;
const CR = 0x0d;
const keyPositions = new KeyPositions();

/** The slot of the command's keys, {@link NO_SLOT} when it names none, {@link CROSS_SLOT} when several. */
export function slotOf(entry: CommandEntry, args: Arguments, keyspace: Keyspace): number {
  const { keyAt, keyCountAt } = entry;
  if (keyAt > 0) return keyspace.slotOf(args.bytes, args.start(keyAt), args.end(keyAt));
  if (keyCountAt > 0) return slotOfCounted(args, keyCountAt, keyspace);
  if (!entry.hasKeys || !extractKeys(entry.spec, args, keyPositions)) return NO_SLOT;
  let slot = NO_SLOT;
  for (let k = 0; k < keyPositions.count; k++) {
    const at = keyPositions.positions[k];
    const next = keyspace.slotOf(args.bytes, args.start(at), args.end(at));
    if (slot !== NO_SLOT && next !== slot) return CROSS_SLOT;
    slot = next;
  }
  return slot;
}

/** {@link slotOf} for keys that directly follow their count, as in EVAL. */
function slotOfCounted(args: Arguments, countAt: number, keyspace: Keyspace): number {
  const last = countAt + (args.clampedInteger(countAt) ?? 0);
  // The command itself rejects an invalid count.
  if (last >= args.count) return NO_SLOT;
  let slot = NO_SLOT;
  for (let at = countAt + 1; at <= last; at++) {
    const next = keyspace.slotOf(args.bytes, args.start(at), args.end(at));
    if (slot !== NO_SLOT && next !== slot) return CROSS_SLOT;
    slot = next;
  }
  return slot;
}

/**
 * Admits the arguments that the ACL and slot checks took for keys, and no others.
 * @param stored the same arguments as `given`, with the names that the keys have in the keyspace.
 */
export function admitKeys(
  entry: CommandEntry,
  given: Arguments,
  stored: Arguments,
  admitted: AdmittedKeys,
): void {
  const { keyAt } = entry;
  admitted.begin(stored.bytes);
  if (!entry.looksUpKeys) return;
  if (keyAt > 0) {
    admitted.add(stored.start(keyAt), stored.end(keyAt));
    return;
  }
  extractKeys(entry.spec, given, keyPositions);
  for (let k = 0; k < keyPositions.count; k++) {
    const at = keyPositions.positions[k];
    admitted.add(stored.start(at), stored.end(at));
  }
}

/** Extracts the code of the error reply at `from`, such as `WRONGTYPE` from `-WRONGTYPE Operation…`. */
export function errorCode(bytes: Uint8Array, from: number): string {
  let code = '';
  for (let at = from + 1; bytes[at] !== SPACE && bytes[at] !== CR && code.length < 32; at++) {
    code += String.fromCharCode(bytes[at]);
  }
  return code;
}

/** Redis' text for a command that is not in the table. */
export function unknownCommand(args: Arguments): string {
  let begun = '';
  for (let i = 1; i < args.count && begun.length < 128; i++) {
    begun += `'${quotable(args.text(i), 128 - begun.length)}' `;
  }
  return withAlternative(ERRORS.unknownCommand(args.text(0), begun), args);
}

export function unknownSubcommand(args: Arguments, container: string): string {
  const error = ERRORS.unknownSubcommand(args.text(1), container.toUpperCase());
  return withAlternative(error, args, true);
}

/** Returns the slot of all keys in a transaction, {@link NO_SLOT} or {@link CROSS_SLOT}. */
export function slotOfQueue(transaction: Transaction, keyspace: Keyspace): number {
  const { entries } = transaction;
  let slot = NO_SLOT;
  for (let at = 0; at < entries.length; at++) {
    const next = slotOf(entries[at], transaction.argsAt(at), keyspace);
    if (next === NO_SLOT) continue;
    if (next === CROSS_SLOT || (slot !== NO_SLOT && slot !== next)) return CROSS_SLOT;
    slot = next;
  }
  return slot;
}

/** Whether the command, or the transaction that EXEC would run, may need more memory. */
export function growsMemory(entry: CommandEntry, transaction: Transaction): boolean {
  if (entry.isExec) return transaction.entries.some((queued) => queued.denyOom);
  return entry.denyOom;
}

/** True for a blocking write, unless it is XREADGROUP without BLOCK. */
export function mayWaitForElement(
  { isBlockingWrite, name }: CommandEntry,
  args: Arguments,
): boolean {
  if (name !== 'xreadgroup') return isBlockingWrite;
  for (let at = 1; at < args.count; at++) if (args.equalsIgnoreCase(at, 'BLOCK')) return true;
  return false;
}
