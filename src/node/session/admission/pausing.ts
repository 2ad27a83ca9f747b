/** Decides which commands CLIENT PAUSE holds. As in Redis, it also holds a command that MULTI would only queue. */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import { SHA1_LENGTH } from '#engine/commands/scripting/scripts-port.ts';
import { SCRIPT_FLAGS } from '#engine/lua/engine.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import type { ShardState } from '#node/session/host.ts';

const NO_WRITES = 1 << SCRIPT_FLAGS.indexOf('no-writes');

export function isHeldByPause(
  { authRequired, transaction }: ClientState,
  { node, gate }: Pick<ShardState, 'gate' | 'node'>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  // Unlike in Redis, an administrator can always connect and end the pause.
  if (gate.pauseMode === 'all') return !authRequired && entry.fullName !== 'client|unpause';
  if (!entry.isExec) return mayChange(node, entry, args);
  return transaction.entries.some((queued, at) => mayChange(node, queued, transaction.argsAt(at)));
}

/** Whether a command may change data or publish a message. The flags that a script declares override its command's. */
export function mayChange(node: NodePort, entry: CommandEntry, args: Arguments): boolean {
  const flags = declaredFlags(node, entry, args);
  return flags === null ? entry.isWrite || entry.mayReplicate : (flags & NO_WRITES) === 0;
}

/** The flags of the script or function that a command calls; null if there is none or it declares none. */
function declaredFlags(node: NodePort, { fullName }: CommandEntry, args: Arguments): number | null {
  switch (fullName) {
    case 'eval':
    case 'eval_ro':
      return node.scripts.flagsOf(args.view(1));
    case 'evalsha':
    case 'evalsha_ro': {
      const source = args.length(1) === SHA1_LENGTH ? node.scripts.sourceOf(args.latin1(1)) : null;
      return source === null ? null : node.scripts.flagsOf(source);
    }
    case 'fcall':
    case 'fcall_ro':
      return node.functions.flagsOf(args.latin1(1));
    default:
      return null;
  }
}
