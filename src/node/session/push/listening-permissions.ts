/**
 * Permissions of connections that keep receiving data after a command has returned: MONITOR, subscriptions and client
 * tracking. They are checked again whenever users change, and a connection that has lost them is closed.
 */
import { fromLatin1 } from '#base/bytes.ts';
import type { User } from '#protocol/acl/users.ts';
import type { CommandIndex } from '#engine/commands/command-index.ts';
import type { Subscribed } from '#engine/pubsub/subscriptions.ts';

const SUBSCRIBE_COMMANDS = [
  ['channel', 'subscribe'],
  ['pattern', 'psubscribe'],
  ['shard-channel', 'ssubscribe'],
] as const;

interface Listener {
  readonly user: User;
  readonly authRequired: boolean;
  readonly monitoring: boolean;
  readonly tracking: object | null;
  readonly subscribed: Subscribed;
}

/** @param before the connection's user before the change */
export function mayKeepListening(
  listener: Listener,
  before: User,
  commands: CommandIndex,
): boolean {
  const { user, monitoring, tracking, subscribed } = listener;
  if (!monitoring && tracking === null && subscribed.empty) return true;
  if (listener.authRequired) return false;
  if (user.unrestricted) return true;
  // MONITOR shows all keys and channels, so any change of the rules may have taken something away.
  if (monitoring && rulesOf(user) !== rulesOf(before)) return false;
  const selectorsFor = (command: string) => {
    const id = commands.byName(command)?.id;
    return user.selectors.filter((selector) => id !== undefined && selector.allowsId(id));
  };
  if (tracking !== null && selectorsFor('client|tracking').length === 0) return false;
  for (const [kind, command] of SUBSCRIBE_COMMANDS) {
    const selectors = selectorsFor(command);
    for (const name of subscribed.names(kind)) {
      const bytes = fromLatin1(name);
      const isPattern = kind === 'pattern';
      if (!selectors.some((one) => one.allowsChannel(bytes, 0, bytes.length, isPattern))) {
        return false;
      }
    }
  }
  return true;
}

function rulesOf({ selectors }: User): string {
  return selectors.map((selector) => selector.describe()).join('\n');
}
