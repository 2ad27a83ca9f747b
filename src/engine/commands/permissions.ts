/**
 * Checks whether a user's ACL permits a command with the given arguments. The session checks before a command runs and
 * again at EXEC. ACL DRYRUN checks without running the command.
 */
import { fromLatin1 } from '#base/bytes.ts';
import type { Selector } from '#protocol/acl/selector.ts';
import type { User } from '#protocol/acl/users.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { accessOf, type CommandEntry, keyFlags } from './command-index.ts';
import { extractKeys, KeyPositions } from './keys.ts';
import type { CommandSpec } from './spec.ts';

export type Denial = 'command' | 'key' | 'channel';

/** Ranks denials by how many checks the selector passed first. */
const PROGRESS: Readonly<Record<Denial, number>> = { command: 0, key: 1, channel: 2 };

/** The index of the argument that the last {@link checkPermissions} denied, for a `key` or `channel` denial. */
export interface DeniedAt {
  argument: number;
}

/**
 * The command properties that a permission check needs. They come from a {@link CommandEntry} or describe a command
 * that only Redis has.
 */
export type CheckedCommand = Pick<
  CommandEntry,
  'id' | 'fullName' | 'withoutAuth' | 'hasKeys' | 'keyAt' | 'keyAccess'
> & { readonly spec: Pick<CommandSpec, 'arity' | 'keys' | 'channels'> };

const positions = new KeyPositions();

/**
 * Returns null if `user` may run the command. Otherwise returns the denial of the selector that passed the most checks,
 * as Redis does, and sets `at` to the denied argument (0 for the command itself).
 */
export function checkPermissions(
  user: User,
  entry: CheckedCommand,
  args: Arguments,
  at: DeniedAt,
): Denial | null {
  if (user.unrestricted) return null;
  let worst: Denial = 'command';
  at.argument = 0;
  for (const selector of user.selectors) {
    if (!allowsCommand(selector, entry, args)) continue;
    let denial: Denial = 'key';
    let argument = selector.allKeys || !entry.hasKeys ? -1 : firstDeniedKey(selector, entry, args);
    if (argument === -1) {
      denial = 'channel';
      argument = firstDeniedChannel(selector, entry, args);
      if (argument === -1) return null;
    }
    if (denial === worst ? argument > at.argument : PROGRESS[denial] > PROGRESS[worst]) {
      worst = denial;
      at.argument = argument;
    }
  }
  return worst;
}

/** Returns true if a selector of `user` permits both this command and reading every key. */
export function mayReadAnyKey(user: User, entry: CheckedCommand, args: Arguments): boolean {
  return user.selectors.some(
    (selector) =>
      selector.readsAnyKey &&
      allowsCommand(selector, entry, args) &&
      firstDeniedKey(selector, entry, args) === -1,
  );
}

/** Returns true if a selector of `user` permits this command and `access` to all keys with these Latin-1 prefixes. */
export function mayUsePrefixes(
  user: User,
  { id }: CheckedCommand,
  firstArgument: string,
  prefixes: readonly string[],
  access: number,
): boolean {
  return user.selectors.some(
    (selector) =>
      (selector.allowsId(id) || selector.allowsFirst(id, firstArgument)) &&
      prefixes.every((prefix) => selector.allowsPrefix(fromLatin1(prefix), access)),
  );
}

function allowsCommand(selector: Selector, entry: CheckedCommand, args: Arguments): boolean {
  if (selector.allCommands || entry.withoutAuth) return true;
  if (selector.allowsId(entry.id)) return true;
  return (
    selector.hasFirstArguments && args.count > 1 && selector.allowsFirst(entry.id, args.text(1))
  );
}

/** The first key argument that `selector` does not allow, or -1. Malformed arguments name no key. */
function firstDeniedKey(selector: Selector, entry: CheckedCommand, args: Arguments): number {
  const { keyAt, keyAccess } = entry;
  if (keyAccess >= 0) {
    const start = args.start(keyAt);
    return selector.allowsKey(args.bytes, start, args.end(keyAt), keyAccess) ? -1 : keyAt;
  }
  if (!extractKeys(entry.spec, args, positions)) return -1;
  for (let k = 0; k < positions.count; k++) {
    const spec = positions.specs[k];
    if (spec.flags.includes('not_key')) continue;
    const at = positions.positions[k];
    const access = accessOf(keyFlags(spec, args));
    if (!selector.allowsKey(args.bytes, args.start(at), args.end(at), access)) return at;
  }
  return -1;
}

/** The first channel that `selector` does not allow, or -1. */
function firstDeniedChannel(selector: Selector, entry: CheckedCommand, args: Arguments): number {
  const { channels } = entry.spec;
  if (channels === undefined || selector.allChannels) return -1;
  const { first, toEnd, arePatterns } = channels;
  const end = toEnd ? args.count : first + 1;
  for (let at = first; at < end; at++) {
    if (!selector.allowsChannel(args.bytes, args.start(at), args.end(at), arePatterns)) return at;
  }
  return -1;
}

/**
 * Returns the Redis error message for a denial, without the `NOPERM` prefix. `verbose` adds the user and the argument,
 * for ACL DRYRUN.
 */
export function describeDenial(
  denial: Denial,
  userName: string,
  entry: CheckedCommand,
  args: Arguments,
  argument: number,
  verbose: boolean,
): string {
  if (denial === 'command') {
    return `User ${userName} has no permissions to run the '${entry.fullName}' command`;
  }
  if (!verbose) return `No permissions to access a ${denial}`;
  return `User ${userName} has no permissions to access the '${args.text(argument)}' ${denial}`;
}
