/**
 * What the tests of programs share: a cluster with TLS and a user, of three shards or plain, and the loss of the
 * primary that has a program's keys.
 */
import { slotOfKey } from '#base/slot.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { shardName } from '#operator/topology/members.ts';
import { equalSlotRanges } from '#operator/topology/slots.ts';
import { APP, clusterForTests } from './cluster.ts';

const SHARDS = 3;

/** For ioredis: a request that a failover interrupts is made again until it is answered. */
export const PATIENT = {
  retryDelayOnFailover: 50,
  retryDelayOnClusterDown: 50,
  maxRedirections: 400,
};

export function threeShards(): LocalCluster {
  return shopOf(`numShards: ${SHARDS}`);
}

/** One shard, which is one plain Redis for programs. */
export function plainShard(): LocalCluster {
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

/** Ends the process of the primary that has this key, once all members are well. */
export async function killPrimaryOf(cluster: LocalCluster, key: string): Promise<void> {
  const kill = await aimAtPrimaryOf(cluster, key);
  if (!kill()) throw new Error(`nobody has ${key}`);
}

/**
 * Finds the primary that has this key, once all members are well. What it gives ends the process at once, in the midst
 * of what quick programs do.
 */
export async function aimAtPrimaryOf(cluster: LocalCluster, key: string): Promise<() => boolean> {
  return await aimAt(cluster, shardOf(key));
}

/** Which of the three has this key. */
export function shardOf(key: string): string {
  const slot = slotOfKey(Buffer.from(key), 0, Buffer.byteLength(key));
  return shardName(equalSlotRanges(SHARDS).findIndex(([, last]) => slot <= last) + 1);
}

/** Ends the process of the primary of a plain cluster, once all members are well. */
export async function killPrimary(cluster: LocalCluster): Promise<void> {
  const kill = await aimAt(cluster, shardName(1));
  if (!kill()) throw new Error('it has no primary');
}

async function aimAt(cluster: LocalCluster, shard: string): Promise<() => boolean> {
  await cluster.ready();
  const primary = (await cluster.primaryOf(shard)) ?? '';
  return () => cluster.kill(primary, 'SIGKILL');
}
