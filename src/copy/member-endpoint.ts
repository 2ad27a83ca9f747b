/** Reaches a Holdfast cluster through its platform, because the addresses of members resolve only inside Kubernetes. */
import type { KubeObject } from '#kube/object.ts';
import { memberAt, shardsOf } from '#management/model/data/topology.ts';
import type { DataPlatform } from '#management/platform.ts';
import type { Endpoint } from '#clients/redis/endpoint.ts';
import { CopyError } from './errors.ts';

export function memberEndpoint(
  platform: DataPlatform,
  cluster: KubeObject,
  user: string,
  password: string,
): Endpoint {
  const { name, namespace = '', uid = '' } = cluster.metadata;
  const seeds = shardsOf(cluster).flatMap(({ members }) => members);
  if (seeds.length === 0) throw new CopyError(`${name} has no running shard yet`);
  return {
    label: `${namespace}/${name} (${uid})`,
    seeds,
    user,
    password,
    sentinel: null,
    async open(address) {
      const current = await platform.store.get('MemoryCluster', namespace, name);
      return await platform.connect(current, memberAt(current, address) ?? address);
    },
  };
}
