/**
 * Lets the deletion of a watched namespace complete. Kubernetes deletes the operator's Role together with everything
 * else in the namespace, so the controllers can no longer read what they need to decide about their finalizers. No
 * backup job can start in a terminating namespace, so the finalizers that wait for one are removed, and backups stay in
 * their store. Deletion protection still holds, because the protected object keeps its claims from being deleted.
 */
import { FINALIZERS } from '#api/names.ts';
import { isForbidden, isNotFound } from '#kube/errors.ts';
import { fieldAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from './context.ts';

/** Returns the operator's finalizers on a deleted object that must go if its namespace is being deleted. */
export function releasableFinalizers(object: KubeObject): readonly string[] {
  const { deletionTimestamp, finalizers = [] } = object.metadata;
  if (deletionTimestamp === undefined) return [];
  const isProtected = fieldAt(object, 'spec', 'deletionProtection') === true;
  const ours: readonly string[] = Object.values(FINALIZERS);
  return isProtected && finalizers.includes(FINALIZERS.deletionProtection)
    ? []
    : finalizers.filter((one) => ours.includes(one));
}

/** Removes the releasable finalizers if the object's namespace is being deleted. Returns true if it did. */
export async function releaseWithNamespace(
  env: Pick<ControllerEnv, 'client' | 'finalizers' | 'log'>,
  kind: 'MemoryCluster' | 'Snapshot',
  object: KubeObject,
): Promise<boolean> {
  const released = releasableFinalizers(object);
  const { name, namespace = '', finalizers = [] } = object.metadata;
  if (released.length === 0 || !(await isTerminating(env, namespace))) return false;
  const kept = finalizers.filter((one) => !released.includes(one));
  try {
    await env.finalizers.setFinalizers(kind, object, kept);
    env.log.info({ kind, namespace, name }, 'finalizers removed: the namespace is being deleted');
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  return true;
}

/** False if the operator may not read the namespace, as with RBAC objects that an administrator wrote. */
async function isTerminating(
  { client }: Pick<ControllerEnv, 'client'>,
  namespace: string,
): Promise<boolean> {
  try {
    return (await client.get('Namespace', '', namespace)).metadata.deletionTimestamp !== undefined;
  } catch (error) {
    if (isForbidden(error) || isNotFound(error)) return false;
    throw error;
  }
}
