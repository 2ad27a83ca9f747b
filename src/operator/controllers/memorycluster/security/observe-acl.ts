/** Observes the users of a cluster's ACL, from the caches and the users' Secrets. */
import type { Settings } from '#protocol/admin/wire.ts';
import { OPEN_ACCESS } from '#api/acl.ts';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { observeUser } from '#operator/controllers/user/observe.ts';
import { keptUserNames } from '#control/topology/settings.ts';
import type { ObservedAcl, AdmittedUser } from '#control/topology/settings.ts';

/** @param kept the most recently stored settings */
export async function observeAcl(
  env: Pick<ControllerEnv, 'caches' | 'client' | 'secrets'>,
  namespace: string,
  name: string,
  kept: Settings | null,
): Promise<ObservedAcl> {
  if (name === OPEN_ACCESS || name === '') return { state: 'open' };
  const keptNames = keptUserNames(kept);
  const named = userNamesOf(env.caches.ACL.get(`${namespace}/${name}`));
  const users: AdmittedUser[] = [];
  for (const userName of named ?? keptNames) {
    const user =
      env.caches.User.get(`${namespace}/${userName}`) ??
      // The cache may be stale, for example on a new leader. Ask the API server before locking a user out.
      (keptNames.includes(userName) ? await readUser(env, namespace, userName) : undefined);
    if (user === undefined || user.metadata.deletionTimestamp !== undefined) continue;
    const { setting } = await observeUser(env, user);
    users.push({ name: userName, uid: user.metadata.uid ?? '', setting });
  }
  return { state: named === null ? 'missing' : 'found', name, users };
}

/** Returns null if the ACL is missing, being deleted or invalid. */
function userNamesOf(object: KubeObject | undefined): readonly string[] | null {
  if (object === undefined || object.metadata.deletionTimestamp !== undefined) return null;
  const acl = parsed('ACL', object);
  return acl.ok ? acl.value.spec.userNames : null;
}

async function readUser(
  { client }: Pick<ControllerEnv, 'client'>,
  namespace: string,
  name: string,
): Promise<KubeObject | undefined> {
  try {
    return await client.get('User', namespace, name);
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
