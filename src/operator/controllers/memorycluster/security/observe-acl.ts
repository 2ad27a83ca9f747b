/** Observes the users of a cluster's ACL, from the caches and the users' Secrets. */
import type { Settings } from '#protocol/admin/wire.ts';
import { aclNameOf, GENERATED_PASSWORD, OPEN_ACCESS } from '#api/acl.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { observeUser } from '#operator/controllers/user/observe.ts';
import { admittedUser } from '#control/access/evaluate-user.ts';
import { GENERATED } from '#control/access/requested-user.ts';
import { isOpenToAll, keptUserNames } from '#control/topology/settings.ts';
import type { ObservedAcl, AdmittedUser } from '#control/topology/settings.ts';

/** The only user of the built-in ACL. No User object has its uid. */
const GENERATED_USER: AdmittedUser = {
  name: 'default',
  uid: GENERATED_PASSWORD,
  setting: {
    name: 'default',
    on: true,
    passwordSha256: [],
    noPassword: false,
    accessString: 'on ~* &* +@all',
    missingSources: [GENERATED],
  },
};

function hasGeneratedUser(settings: Settings | null): boolean {
  return settings?.users.some(({ uid }) => uid === GENERATED_USER.uid) ?? false;
}

/** Returns the cluster with its effective ACL in `spec.aclName`. */
export function withAclName(
  cluster: Parsed<MemoryCluster>,
  kept: Settings | null,
): Parsed<MemoryCluster> {
  if (!cluster.ok || cluster.value.spec.aclName !== '') return cluster;
  const reported = aclNameOf(cluster.value);
  // The status is written after the settings, so it can still report open access when the members require a login.
  const isOutdated = reported === OPEN_ACCESS && kept !== null && !isOpenToAll(kept);
  const aclName = isOutdated || hasGeneratedUser(kept) ? GENERATED_PASSWORD : reported;
  const spec = { ...cluster.value.spec, aclName };
  return { ...cluster, value: { ...cluster.value, spec } };
}

/** @param kept the most recently stored settings */
export async function observeAcl(
  env: Pick<ControllerEnv, 'caches' | 'client' | 'secrets'>,
  namespace: string,
  name: string,
  kept: Settings | null,
): Promise<ObservedAcl> {
  if (name === OPEN_ACCESS) return { state: 'open' };
  if (name === GENERATED_PASSWORD) return { state: 'found', name, users: [GENERATED_USER] };
  const keptNames = keptUserNames(kept);
  const named = userNamesOf(env.caches.ACL.get(`${namespace}/${name}`));
  if (named === null && hasGeneratedUser(kept))
    return { state: 'missing', name, users: [GENERATED_USER] };
  const users: AdmittedUser[] = [];
  // While the name is mistyped, the previous ACL can still revoke a user.
  const previous = userNamesOf(env.caches.ACL.get(`${namespace}/${kept?.aclName ?? ''}`));
  for (const userName of named ?? keptNames.filter((one) => previous?.includes(one) ?? true)) {
    const user =
      env.caches.User.get(`${namespace}/${userName}`) ??
      // The cache may be stale, for example on a new leader. Ask the API server before locking a user out.
      (keptNames.includes(userName) ? await readUser(env, namespace, userName) : undefined);
    if (user === undefined || user.metadata.deletionTimestamp !== undefined) continue;
    users.push(admittedUser(user.metadata, await observeUser(env, user)));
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
