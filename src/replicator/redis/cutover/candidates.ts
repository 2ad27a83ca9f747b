/** Lists the nodes that could become primaries. Unlike `INFO replication`, the list includes disconnected ones. */
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import { withConnection } from '#clients/redis/endpoint.ts';
import { orNull } from '#clients/redis/errors.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { endpointOf } from '#replicator/redis/endpoint.ts';

export interface Candidate {
  readonly address: string;
  readonly isDown: boolean;
}

/**
 * A standalone server has no such list, so its result is empty. The result is null if Sentinel refuses the query.
 *
 * @param contact the address of a Sentinel or of any node
 */
export async function failoverCandidates(
  config: RedisSourceConfig,
  contact: string,
): Promise<Candidate[] | null> {
  const endpoint = await endpointOf(config, contact);
  const { sentinel } = endpoint;
  const query = withConnection({ ...endpoint, ...sentinel?.login }, contact, (connection) =>
    sentinel === null ? queryCluster(connection) : querySentinel(connection, sentinel.masterName),
  );
  const candidates = await orNull(query);
  if (candidates === null) return sentinel === null ? [] : null;
  // A replicator announces no port.
  return candidates.filter(({ address }) => !address.endsWith(':0'));
}

/** A former primary that has not rejoined is listed as a primary without slots. */
async function queryCluster(connection: Connection): Promise<Candidate[]> {
  const lines = (await connection.call(['CLUSTER', 'NODES'])).trim().split('\n');
  return lines.flatMap((line) => {
    const [_id, endpoint, flags, _primary, _ping, _pong, _epoch, _link, ...slots] = line.split(' ');
    const isDown = /\b(?:fail|handshake|noaddr)\b/.test(flags);
    return slots.length > 0 ? [] : [{ address: endpoint.split('@')[0], isDown }];
  });
}

/** Until a failover ends, Sentinel lists the former primary only as the master. */
async function querySentinel(connection: Connection, name: string): Promise<Candidate[]> {
  const [master, replicas] = await Promise.all([
    connection.call<string[]>(['SENTINEL', 'MASTER', name]),
    connection.call<string[][]>(['SENTINEL', 'REPLICAS', name]),
  ]);
  return [master, ...replicas]
    .map(recordOf)
    .map(({ ip, port, flags }) => ({ address: `${ip}:${port}`, isDown: flags.includes('s_down') }));
}
