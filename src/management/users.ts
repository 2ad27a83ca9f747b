/** Reads the ACL and the Users of a cluster. */
import { aclNameOf, isBuiltInAcl } from '#api/acl.ts';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { type Access, accessOf } from '#management/model/access.ts';
import type { Objects } from './kube.ts';

export async function readAccess(kube: Objects, cluster: KubeObject): Promise<Access> {
  const aclName = aclNameOf(cluster);
  const isBuiltIn = isBuiltInAcl(aclName);
  return accessOf({
    cluster,
    aclName,
    acl: isBuiltIn ? null : await aclOf(kube, aclName),
    users: isBuiltIn ? [] : (await kube.client.list('User', kube.namespace)).items,
  });
}

async function aclOf({ client, namespace }: Objects, name: string): Promise<KubeObject | null> {
  try {
    return await client.get('ACL', namespace, name);
  } catch (error) {
    if (isNotFound(error)) return null;
    throw error;
  }
}
