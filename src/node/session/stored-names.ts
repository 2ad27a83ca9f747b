/**
 * Rewrites a command's key arguments to the names under which the keyspace stores them. The keyspace tells databases
 * apart by a key prefix with the number of the physical database, which differs from the number in SELECT only after
 * SWAPDB. Physical database 0 has no prefix (`#storage/keyspace/databases.ts`). The command's implementation gets the
 * prefixed names; ACL checks, MONITOR and the slow log see the client's names.
 */
import { copyBytes, viewOf } from '#base/copy.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { PREFIX_LENGTH, PREFIXES } from '#storage/keyspace/databases.ts';
import { Arguments } from '#protocol/resp/arguments.ts';

/** A larger buffer is not kept for the next command. */
const KEPT_BYTES = 64 * 1024;

const keys = new KeyPositions();
/** The rewritten arguments, which point into `buffer`. The next command reuses them. */
const stored = new Arguments();
let buffer = new Uint8Array(KEPT_BYTES);
/** A set, because key positions come in the order of the key specs, not in argument order. */
const isKey = new Set<number>();

/** Returns the arguments with stored key names. The result is valid until the next call. */
export function withStoredNames(
  entry: CommandEntry,
  args: Arguments,
  physicalDb: number,
): Arguments {
  if (physicalDb === 0 || !entry.looksUpKeys) return args;
  const { keyAt } = entry;
  isKey.clear();
  if (keyAt === 0) {
    if (!extractKeys(entry.spec, args, keys)) return args;
    for (let k = 0; k < keys.count; k++) isKey.add(keys.positions[k]);
  }
  const most = args.totalBytes + (isKey.size + 1) * PREFIX_LENGTH;
  if (most > buffer.length || buffer.length > KEPT_BYTES) {
    buffer = new Uint8Array(Math.max(most, KEPT_BYTES));
  }
  stored.reset(buffer);
  const to = viewOf(buffer);
  const from = viewOf(args.bytes);
  let at = 0;
  for (let i = 0; i < args.count; i++) {
    const start = at;
    if (keyAt === 0 ? isKey.has(i) : i === keyAt) {
      buffer.set(PREFIXES[physicalDb], at);
      at += PREFIX_LENGTH;
    }
    copyBytes(to, at, from, args.start(i), args.length(i));
    at += args.length(i);
    stored.push(start, at);
  }
  return stored;
}
