/**
 * In standalone mode a replica forwards commands that touch the keyspace or scripts to the primary. The commands here
 * are exceptions, because they inspect or control the member that receives them.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';

/** DEBUG subcommands that only the primary can run. */
const DEBUG_OF_PRIMARY = ['POPULATE', 'RELOAD', 'LOADAOF', 'SET-DISABLE-DENY-SCRIPTS'];

/** @param scriptIsPaused a script is running on this member, as EVAL_RO may on a replica */
export function isForThisMember(
  entry: CommandEntry,
  args: Arguments,
  scriptIsPaused: boolean,
): boolean {
  switch (entry.fullName) {
    case 'debug':
      return !DEBUG_OF_PRIMARY.some((name) => args.equalsIgnoreCase(1, name));
    case 'info':
      // Clients send this form to check that they can write. See shard/clients/role-checks.ts.
      return args.count !== 2 || !args.equalsIgnoreCase(1, 'REPLICATION');
    case 'memory|stats':
      return true;
    case 'script|kill':
    case 'function|kill':
    case 'function|stats':
      return scriptIsPaused;
    default:
      return false;
  }
}
