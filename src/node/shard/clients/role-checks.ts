/**
 * Decides whose role a replica reports in standalone mode. A client that the cluster's Service leads to a replica can
 * write, because it is proxied, but some clients first check the role and refuse a replica. Monitoring tools and
 * Sentinel clients connect to one member on purpose and need its own role. The host name in the TLS handshake (SNI)
 * distinguishes the two:
 *
 * | Host name                      | INFO REPLICATION | ROLE, HELLO | Other forms of INFO |
 * | the cluster's Services         | primary          | primary     | member              |
 * | none, or any other             | primary          | member      | member              |
 * | the member's Service or pod    | member           | member      | member              |
 *
 * A READONLY connection always gets the member's own role.
 */
import type { Session } from '#node/session/session.ts';
import type { MemberIdentity } from '#node/shard/identity.ts';

type Names = Pick<MemberIdentity, 'cluster' | 'name'>;
type Client = Pick<Session, 'readOnly'> & {
  readonly connection: Pick<Session['connection'], 'serverName'>;
};

/** Returns true if `command` reports the primary's role to this client. For `info`, the form is INFO REPLICATION. */
export function reportsPrimary(command: string, client: Client, { cluster, name }: Names): boolean {
  if (client.readOnly) return false;
  const [label] = (client.connection.serverName ?? '').toLowerCase().split('.');
  if (label === cluster || label === `${cluster}-primary`) return true;
  return command === 'info' && label !== name && label !== `${name}-0`;
}
