/**
 * Implements the checks that every command passes, whether it comes from a client (client.ts), a script (script.ts) or
 * a followed database (`#node/shard/following/commands.ts`). Each check returns a code, which the caller turns into its
 * own kind of error. docs/internals/sessions.md#admission lists what each origin checks in addition.
 */
import { unreachable } from '#base/invariant.ts';
import type { CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { CommandLimits } from '#engine/commands/memory-limits.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { hasPrefix } from '#storage/keyspace/databases.ts';

export type Origin = 'client' | 'script' | 'replication';

/** The reason why a well-formed command cannot run on this member. */
export type Fault = 'reservedKey' | 'olderMembers' | 'longKey' | 'longArgument' | 'longCommand';

export type RulesHost = Pick<ShardState, 'clusterMode' | 'formatLevel' | 'limits'>;

const keyPositions = new KeyPositions();

/** Returns the command or subcommand that the arguments name. For an unknown subcommand, returns its container. */
export function findCommand(commands: CommandIndex, args: Arguments): CommandEntry | undefined {
  const entry = commands.find(args);
  if (entry === undefined || entry.subcommands.length === 0) return entry;
  return entry.subcommand(args) ?? entry;
}

/** Checks that the arguments fit the result of {@link findCommand}. */
export function checkForm(entry: CommandEntry, args: Arguments): 'subcommand' | 'arity' | null {
  if (entry.subcommands.length > 0 && args.count > 1) return 'subcommand';
  return entry.allowsCount(args.count) && entry.run !== undefined ? null : 'arity';
}

/** Checks a well-formed command against the shard's format level and the member's limits. */
export function checkCommand(
  origin: Origin,
  host: RulesHost,
  entry: CommandEntry,
  args: Arguments,
): Fault | null {
  const { limits, formatLevel } = host;
  // In cluster mode, a client's reserved key has already been refused for its slot.
  const hasSlot = origin === 'client' && host.clusterMode;
  if (!hasSlot && namesReservedKey(entry, args)) return 'reservedKey';
  if (entry.formatLevel > formatLevel) return 'olderMembers';
  if (growsLongKey(entry, args, limits)) return 'longKey';
  // The decoder limits the size of a client's request, and the unit that of a replicated command.
  return origin === 'script' ? checkSize(args, limits) : null;
}

export function errorOfFault(fault: Fault, limits: CommandLimits): string {
  switch (fault) {
    case 'reservedKey':
      return ERRORS.reservedKeyPrefix;
    case 'olderMembers':
      return ERRORS.olderMembers;
    case 'longKey':
      return MEMORY_ERRORS.keyName(limits.keyBytes);
    case 'longArgument':
      return MEMORY_ERRORS.string(limits.bulkBytes);
    case 'longCommand':
      return ERRORS.commandTooLargeForScript;
    default:
      return unreachable(fault);
  }
}

/** Whether the command names a key with the reserved prefix (`#storage/keyspace/databases.ts`). */
function namesReservedKey(entry: CommandEntry, args: Arguments): boolean {
  const { keyAt } = entry;
  if (keyAt > 0) return hasPrefix(args.bytes, args.start(keyAt), args.end(keyAt));
  if (!entry.hasKeys || !extractKeys(entry.spec, args, keyPositions)) return false;
  for (let k = 0; k < keyPositions.count; k++) {
    const at = keyPositions.positions[k];
    if (hasPrefix(args.bytes, args.start(at), args.end(at))) return true;
  }
  return false;
}

/**
 * Would the command create or grow a key whose name is longer than the limit? Such a key may exist, because limits
 * differ between members and versions. It can still be read, shrunk, renamed and deleted.
 */
function growsLongKey(entry: CommandEntry, args: Arguments, limits: CommandLimits): boolean {
  const { isWrite, denyOom, keyAt } = entry;
  if (!isWrite || (keyAt > 0 ? args.length(keyAt) : args.totalBytes) <= limits.keyBytes)
    return false;
  extractKeys(entry.spec, args, keyPositions);
  for (let k = 0; k < keyPositions.count; k++) {
    if (args.length(keyPositions.positions[k]) <= limits.keyBytes) continue;
    const { flags } = keyPositions.specs[k];
    if (flags.includes('insert') || flags.includes('OW')) return true;
    if (denyOom && flags.includes('update')) return true;
  }
  return false;
}

/** A script can build a command that a client could not send, for example by passing one large string many times. */
function checkSize(args: Arguments, { bulkBytes, queryBufferBytes }: CommandLimits): Fault | null {
  let totalBytes = 0;
  for (let i = 1; i < args.count; i++) {
    const length = args.length(i);
    if (length > bulkBytes) return 'longArgument';
    totalBytes += length;
  }
  return totalBytes > queryBufferBytes ? 'longCommand' : null;
}
