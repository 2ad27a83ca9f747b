/**
 * Keeps collections below 2^31 elements, because their data structures and snapshots count with signed 32-bit integers.
 *
 * Commands that store a whole result, such as SUNIONSTORE and RESTORE, need no check. They log each element, and a log
 * record has at most 1 GiB.
 */
import type { Arguments } from '#protocol/resp/arguments.ts';
import { extractKeys, KeyPositions } from './keys.ts';
import type { CommandSpec, KeySpec } from './spec.ts';
import type { KeyspacePort } from './keyspace-port.ts';

/** The remaining 147 million are for the command that crosses this limit. A request of 1 GiB has under 50 million. */
export const MAX_ELEMENTS = 2_000_000_000;

const COLLECTION_GROUPS: ReadonlySet<CommandSpec['group']> = new Set([
  'geo',
  'hash',
  'list',
  'set',
  'sorted-set',
  'stream',
] as const);
/** These commands add consumers or pending entries to a stream, although their flags do not show it. */
const DELIVERING: ReadonlySet<string> = new Set(['xautoclaim', 'xclaim', 'xreadgroup']);

const keys = new KeyPositions();

/** True if the command can add elements to an existing collection. */
export function addsElements(spec: CommandSpec): boolean {
  return COLLECTION_GROUPS.has(spec.group) && spec.keys.some((key) => grows(spec, key));
}

/** True if a collection to which the command can add elements has reached {@link MAX_ELEMENTS}. */
export function growsFullCollection(
  spec: CommandSpec,
  args: Arguments,
  keyspace: KeyspacePort,
): boolean {
  extractKeys(spec, args, keys);
  for (let k = 0; k < keys.count; k++) {
    const at = keys.positions[k];
    if (!grows(spec, keys.specs[k])) continue;
    if (keyspace.elementCount(args.bytes, args.start(at), args.end(at)) >= MAX_ELEMENTS)
      return true;
  }
  return false;
}

function grows(spec: CommandSpec, { flags }: KeySpec): boolean {
  if (flags.includes('OW')) return false;
  if (flags.includes('insert') || DELIVERING.has(spec.name)) return true;
  return flags.includes('update') && spec.flags.includes('denyoom');
}
