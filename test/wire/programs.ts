/**
 * Shared setup for the application tests: a cluster with TLS and one user, either with three shards or in standalone
 * mode, and helpers that kill the primary that owns a key.
 */
import { slotOfKey } from '#base/slot.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { shardName } from '#control/topology/members.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';
import { APP, clusterForTests } from './cluster.ts';

const SHARDS = 3;

/** ioredis options that keep retrying a request that a failover interrupted. */
export const RETRY_OPTIONS = {
  retryDelayOnFailover: 50,
  retryDelayOnClusterDown: 50,
  maxRedirections: 400,
};

export function threeShards(): LocalCluster {
  return shopOf(`numShards: ${SHARDS}`);
}

/** Returns a standalone-mode cluster, which applications see as a single Redis. */
export function standaloneShard(): LocalCluster {
  return shopOf('clusterMode: false');
}

function shopOf(spec: string): LocalCluster {
  return clusterForTests(`
apiVersion: v1
kind: Secret
metadata: {name: app}
stringData: {password: ${APP.password}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: ${APP.username}}
spec:
  accessString: on ~* &* +@all
  authenticationMode: {type: password, passwords: [{name: app, key: password}]}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: programs}
spec: {userNames: [${APP.username}]}
---
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {${spec}, numReplicasPerShard: 1, aclName: programs}
`);
}

/** Waits until all members are ready, then kills the primary that owns `key`. */
export async function killPrimaryOf(cluster: LocalCluster, key: string): Promise<void> {
  const kill = await prepareKillOfPrimary(cluster, key);
  if (!kill()) throw new Error(`no running primary owns ${key}`);
}

/**
 * Waits until all members are ready and finds the primary that owns `key`. The returned function kills it
 * synchronously, so the kill can interrupt a fast workload.
 */
export async function prepareKillOfPrimary(
  cluster: LocalCluster,
  key: string,
): Promise<() => boolean> {
  return await prepareKill(cluster, shardOf(key));
}

/** Returns the name of the shard that owns `key` in a cluster of three shards. */
export function shardOf(key: string): string {
  const slot = slotOfKey(Buffer.from(key), 0, Buffer.byteLength(key));
  return shardName(equalSlotRanges(SHARDS).findIndex(([, last]) => slot <= last) + 1);
}

/** Waits until all members are ready, then kills the primary of a standalone-mode cluster. */
export async function killPrimary(cluster: LocalCluster): Promise<void> {
  const kill = await prepareKill(cluster, shardName(1));
  if (!kill()) throw new Error('the cluster has no primary');
}

async function prepareKill(cluster: LocalCluster, shard: string): Promise<() => boolean> {
  await cluster.ready();
  const primary = (await cluster.primaryOf(shard)) ?? '';
  return () => cluster.kill(primary, 'SIGKILL');
}
