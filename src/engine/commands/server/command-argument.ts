/** Helpers for ACL DRYRUN and COMMAND GETKEYS, which take another command as their arguments. */
import type { CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';

/** Fills `out` with the arguments of `args` starting at `first`. Both refer to the same bytes. */
export function tail(args: Arguments, first: number, out: Arguments): Arguments {
  out.reset(args.bytes);
  for (let at = first; at < args.count; at++) out.push(args.start(at), args.end(at));
  return out;
}

/** Finds the command or subcommand that `args` name. Returns undefined for an unknown subcommand of a container. */
export function entryOf(args: Arguments, index: CommandIndex): CommandEntry | undefined {
  const entry = index.byName(args.text(0).toLowerCase());
  if (entry === undefined || entry.container !== null) return undefined;
  if (entry.subcommands.length === 0 || args.count === 1) return entry;
  return index.byName(`${entry.fullName}|${args.text(1).toLowerCase()}`);
}
