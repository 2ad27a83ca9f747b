/** Finds the users of a cluster and their passwords, as far as the caller may read them. */
import { aclNameOf, GENERATED_PASSWORD } from '#api/acl.ts';
import { connectionSecretName } from '#api/names.ts';
import { ApiError, isNotFound } from '#kube/errors.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { hasGeneratedPassword } from '#management/model/access.ts';

/** The password, or the reason that there is none. `unreadable` means that the User or its Secret cannot be read. */
export type StoredPassword = Uint8Array | 'none' | 'token' | 'unreadable';

/** Returns the existing users of the cluster's ACL with `default` first, or null if they cannot be read. */
export async function admittedUsers(
  store: ObjectStore,
  cluster: KubeObject,
): Promise<readonly string[] | null> {
  if (aclNameOf(cluster) === GENERATED_PASSWORD) return ['default'];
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
  cluster: KubeObject,
  userName: string,
): Promise<StoredPassword> {
  const { name, namespace = '' } = cluster.metadata;
  const read = async (secret: string, key: string): Promise<StoredPassword> => {
    const encoded = stringAt(await store.get('Secret', namespace, secret), 'data', key);
    return encoded === '' ? 'unreadable' : Buffer.from(encoded, 'base64');
  };
  try {
    const isBuiltIn = aclNameOf(cluster) === GENERATED_PASSWORD;
    const user = isBuiltIn ? null : await store.get('User', namespace, userName);
    if (user === null || hasGeneratedPassword(user))
      return await read(connectionSecretName(name, userName), 'password');
    if (stringAt(user, 'spec', 'authenticationMode', 'type') === 'iam') return 'token';
    const [reference] = listAt(user, 'spec', 'authenticationMode', 'passwords');
    if (reference === undefined) return 'none';
    return await read(stringAt(reference, 'name'), stringAt(reference, 'key'));
  } catch (error) {
    if (isUnreadable(error)) return 'unreadable';
    throw error;
  }
}

function isUnreadable(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 403 || isNotFound(error));
}
