/** Implements the checks on a script's commands that need no state of the script. */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { EngineIdentity } from '#engine/commands/server/version.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS, MEMORY_ERRORS } from '#protocol/resp/errors.ts';
import type { SessionLimits } from '#node/session/host.ts';

/** Whether the cluster has engine version 7.3, in which scripts have the features of later releases. */
export function isAfter72({ version }: EngineIdentity): boolean {
  return version.startsWith('7.3.');
}

/** Whether the command is XREAD or XREADGROUP with the option BLOCK, which Redis 7.2 refuses in scripts. */
export function hasBlockOption({ fullName }: CommandEntry, args: Arguments): boolean {
  if (fullName !== 'xread' && fullName !== 'xreadgroup') return false;
  for (let at = 1; at < args.count - 1 && !args.equalsIgnoreCase(at, 'STREAMS'); at++) {
    if (args.equalsIgnoreCase(at, 'BLOCK')) return true;
    // Skip the names of the group and the consumer.
    if (args.equalsIgnoreCase(at, 'GROUP')) at += 2;
  }
  return false;
}

/** A script can build a command that a client could not send, for example by passing one large string many times. */
export function refusalOfSize(
  args: Arguments,
  { bulkBytes, queryBufferBytes }: SessionLimits,
): string | null {
  let totalBytes = 0;
  for (let i = 1; i < args.count; i++) {
    const length = args.length(i);
    if (length > bulkBytes) return MEMORY_ERRORS.string(bulkBytes);
    totalBytes += length;
  }
  return totalBytes > queryBufferBytes ? ERRORS.commandTooLargeForScript : null;
}
