/** Whom a cluster shall admit: the users of its ACL as they are, read from the caches and their Secrets. */
import { OPEN_ACCESS } from '#api/acl.ts';
import { observeUser } from '#operator/controllers/user/observe.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { World } from '#operator/controllers/context.ts';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Settings } from '#admin-client/wire.ts';
import { keptUserNames } from '#operator/topology/settings.ts';
import type { AclFacts, AdmittedUser } from '#operator/topology/settings.ts';

/** @param kept the settings last decided */
export async function aclFacts(
  world: Pick<World, 'caches' | 'client' | 'secrets'>,
  namespace: string,
  name: string,
  kept: Settings | null,
): Promise<AclFacts> {
  if (name === OPEN_ACCESS || name === '') return { state: 'open' };
  const keptNames = keptUserNames(kept);
  const named = userNamesOf(world.caches.ACL.get(`${namespace}/${name}`));
  const users: AdmittedUser[] = [];
  for (const userName of named ?? keptNames) {
    const user =
      world.caches.User.get(`${namespace}/${userName}`) ??
      // A cache may be behind, such as that of a new leader: nobody is locked out on its word alone.
      (keptNames.includes(userName) ? await readUser(world, namespace, userName) : undefined);
    if (user === undefined || user.metadata.deletionTimestamp !== undefined) continue;
    const { setting } = await observeUser(world, user);
    users.push({ name: userName, uid: user.metadata.uid ?? '', setting });
  }
  return { state: named === null ? 'missing' : 'found', name, users };
}

/** null: there is no ACL, or none that is valid. */
function userNamesOf(object: KubeObject | undefined): readonly string[] | null {
  if (object === undefined || object.metadata.deletionTimestamp !== undefined) return null;
  const acl = parsed('ACL', object);
  return acl.ok ? acl.value.spec.userNames : null;
}

async function readUser(
  { client }: Pick<World, 'client'>,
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
