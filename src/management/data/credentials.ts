/** Finds the users of a cluster and their passwords, as far as the caller may read them. */
import { ApiError, isNotFound } from '#kube/errors.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { aclNameOf } from '#management/model/access.ts';

/** The password, or the reason that there is none. `unreadable` means that the User or its Secret cannot be read. */
export type StoredPassword = Uint8Array | 'none' | 'token' | 'unreadable';

/** Returns the existing users of the cluster's ACL with `default` first, or null if they cannot be read. */
export async function admittedUsers(
  store: ObjectStore,
  cluster: KubeObject,
): Promise<readonly string[] | null> {
  const { namespace = '' } = cluster.metadata;
  try {
    const acl = await store.get('ACL', namespace, aclNameOf(cluster));
    const { items } = await store.list('User', namespace);
    const existing = new Set(items.map(({ metadata }) => metadata.name));
    return listAt(acl, 'spec', 'userNames')
      .map(String)
      .filter((name) => existing.has(name))
      .sort((a, b) => Number(b === 'default') - Number(a === 'default'));
  } catch (error) {
    if (isUnreadable(error)) return null;
    throw error;
  }
}

export async function storedPassword(
  store: ObjectStore,
  namespace: string,
  user: string,
): Promise<StoredPassword> {
  try {
    const { spec } = await store.get('User', namespace, user);
    if (stringAt(spec, 'authenticationMode', 'type') === 'iam') return 'token';
    const [reference] = listAt(spec, 'authenticationMode', 'passwords');
    if (reference === undefined) return 'none';
    const secret = await store.get('Secret', namespace, stringAt(reference, 'name'));
    const encoded = stringAt(secret, 'data', stringAt(reference, 'key'));
    return encoded === '' ? 'unreadable' : Buffer.from(encoded, 'base64');
  } catch (error) {
    if (isUnreadable(error)) return 'unreadable';
    throw error;
  }
}

function isUnreadable(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 403 || isNotFound(error));
}
