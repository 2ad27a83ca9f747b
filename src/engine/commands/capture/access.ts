/** Decides which users may read the keys of a change capture, for running commands and for ACL DRYRUN. */
import { latin1, utf8 } from '#base/bytes.ts';
import { type CheckedCommand, mayUsePrefixes } from '#engine/commands/permissions.ts';
import { KEY_READ } from '#protocol/acl/selector.ts';
import type { User } from '#protocol/acl/users.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { Captures } from '#storage/keyspace/capture/captures.ts';
import { type CaptureName, INTERNAL } from '#storage/keyspace/capture/keys.ts';

const ALL_KEYS = [''];

/** Returns true if the user could read the captured keys themselves. Outboxes need access to all keys. */
export function mayReadCapture(
  captures: Captures,
  name: CaptureName,
  kind: number,
  user: User,
  entry: CheckedCommand,
  args: Arguments,
): boolean {
  const state = kind === INTERNAL ? null : captures.reserved.stateOf(name, kind);
  const declared = captures.definitions.find((one) => one.name === name.text)?.prefixes;
  const prefixes =
    kind === INTERNAL || declared?.length === 0
      ? ALL_KEYS
      : [...(declared ?? []), ...(state?.prefixes ?? [])].map((prefix) => latin1(utf8(prefix)));
  return mayUsePrefixes(user, entry, args.text(1), prefixes, KEY_READ);
}
