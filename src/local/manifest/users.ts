/** Evaluates Users with their Secrets, and resolves the users of a cluster's ACL. */
import { OPEN_ACCESS } from '#api/acl.ts';
import type { MemoryCluster, User } from '#api/kinds.ts';
import {
  admittedUser,
  evaluateUser,
  readPassword,
  type UserEvaluation,
} from '#control/access/evaluate-user.ts';
import { keptUserNames, type ObservedAcl } from '#control/topology/settings.ts';
import type { Settings } from '#protocol/admin/wire.ts';
import type { Manifests } from './manifest.ts';

/** A local cluster listens only on loopback, so without `aclName` it has open access, like a local Redis. */
export function withLocalAcl(cluster: MemoryCluster, previous?: MemoryCluster): MemoryCluster {
  const aclName = cluster.spec.aclName || (previous?.spec.aclName ?? '') || OPEN_ACCESS;
  return { ...cluster, spec: { ...cluster.spec, aclName } };
}

export function observeUser(user: User, secrets: Manifests['secrets']): UserEvaluation {
  const passwords = user.spec.authenticationMode.passwords.map((reference) => {
    const secret = secrets.get(reference.name);
    return readPassword(reference, secret && (secret.data.get(reference.key) ?? null));
  });
  return evaluateUser({ ok: true, value: user }, passwords);
}

/** @param kept the cluster's last settings, whose users stay if the ACL is missing. */
export function observeAcl(
  objects: Manifests,
  aclName: string,
  kept: Settings | null,
): ObservedAcl {
  if (aclName === OPEN_ACCESS) return { state: 'open' };
  const acl = objects.acls.get(aclName);
  const users = (acl?.spec.userNames ?? keptUserNames(kept)).flatMap((name) => {
    const user = objects.users.get(name);
    if (user === undefined) return [];
    return [admittedUser(user.metadata, observeUser(user, objects.secrets))];
  });
  return { state: acl === undefined ? 'missing' : 'found', name: aclName, users };
}
