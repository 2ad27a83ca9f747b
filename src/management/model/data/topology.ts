/** Locates shards and members from a MemoryCluster's status, so that users need no access to CLUSTER commands. */
import type { ShardStatus } from '#api/memorycluster-status.ts';
import { memberServiceName, podName } from '#api/names.ts';
import { parseSlotRange, slotOfKey } from '#base/slot.ts';
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';

const STANDALONE_DATABASES = 16;

export interface Shard {
  readonly name: string;
  readonly slots: readonly string[];
  /** The data members, with the primary first. */
  readonly members: readonly string[];
}

export function databaseCount(cluster: KubeObject): number {
  return fieldAt(cluster, 'spec', 'clusterMode') === false ? STANDALONE_DATABASES : 1;
}

/** The API server omits empty lists. */
function statusesOf(cluster: KubeObject): readonly Partial<ShardStatus>[] {
  return listAt(cluster, 'status', 'shards') as readonly Partial<ShardStatus>[];
}

/** Returns the shards that have data members, in name order. */
export function shardsOf(cluster: KubeObject): readonly Shard[] {
  return statusesOf(cluster)
    .map(({ name = '', slots = [], members = [], primary }) => ({
      name,
      slots,
      members: members
        .filter(({ kind }) => kind === 'data')
        .map((member) => member.name)
        .sort((a, b) => Number(b === primary) - Number(a === primary)),
    }))
    .filter(({ members }) => members.length > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function shardOfKey(shards: readonly Shard[], key: Uint8Array): Shard | undefined {
  const slot = slotOfKey(key, 0, key.length);
  const hasSlot = (range: string): boolean => {
    const [first, last] = parseSlotRange(range);
    return first <= slot && slot <= last;
  };
  return shards.find(({ slots }) => slots.some(hasSlot));
}

/** Maps the `host:port` of a redirect to a member: by Service or pod name on Kubernetes, and by port in local mode. */
export function memberAt(cluster: KubeObject, address: string): string | undefined {
  return statusesOf(cluster)
    .flatMap(({ members = [] }) => members)
    .find(
      ({ name, externalEndpoint }) =>
        [memberServiceName(name), podName(name)].includes(address.split('.')[0]) ||
        address === `${externalEndpoint?.address}:${externalEndpoint?.port}`,
    )?.name;
}
