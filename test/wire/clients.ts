/**
 * Opens ioredis and node-redis cluster clients that are closed when the current test ends. The clients reconnect after
 * a failover, and errors are reported only to the affected requests.
 */
import { Cluster, type ClusterOptions } from 'ioredis';
import { createCluster, type RedisClusterOptions, type RedisClusterType } from 'redis';
import { onTestFinished } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { REVIVE_INTERVAL_MS, revive } from '../crash/load.ts';
import { APP } from './cluster.ts';

function loginAt({ users }: LocalCluster): Partial<typeof APP> {
  return users.some(({ name }) => name === APP.username) ? APP : {};
}

/** Returns the ioredis options for authentication and TLS. */
export function accessTo(cluster: LocalCluster) {
  const { ca } = cluster;
  return { ...loginAt(cluster), ...(ca === null ? {} : { tls: { ca } }) };
}

export function openIoredis(
  cluster: LocalCluster,
  options: Omit<ClusterOptions, 'redisOptions'> = {},
): Cluster {
  const client = new Cluster(cluster.endpoints, {
    clusterRetryStrategy: () => 20,
    redisOptions: accessTo(cluster),
    ...options,
  });
  client.on('error', () => {});
  const revivals = setInterval(() => revive(client), REVIVE_INTERVAL_MS);
  onTestFinished(() => {
    clearInterval(revivals);
    client.disconnect();
  });
  return client;
}

export async function openNodeRedis(
  cluster: LocalCluster,
  options: Pick<RedisClusterOptions, 'clientSideCache'> = {},
): Promise<RedisClusterType> {
  const { endpoints, ca } = cluster;
  const rootNodes = endpoints.map((socket) => ({ socket }));
  const socket = ca === null ? {} : ({ tls: true, ca } as const);
  const defaults = { ...loginAt(cluster), socket };
  const client = createCluster({ rootNodes, defaults, ...options });
  client.on('error', () => {});
  onTestFinished(() => client.destroy());
  await client.connect();
  return client;
}
