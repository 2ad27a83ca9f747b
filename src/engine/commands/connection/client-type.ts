/** Parses the client type argument of CLIENT LIST and CLIENT KILL. */
import type { ClientFilter } from '#engine/commands/node-port.ts';

export type ClientType = NonNullable<ClientFilter['type']>;

/** Parses `name`, ignoring case. `slave` is an alias of `replica`. Returns null for an unknown type. */
export function clientType(name: string): ClientType | null {
  const lower = name.toLowerCase();
  if (lower === 'slave') return 'replica';
  if (lower === 'normal' || lower === 'master' || lower === 'replica' || lower === 'pubsub') {
    return lower;
  }
  return null;
}
