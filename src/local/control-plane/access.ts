/** Reconciles the Users and ACLs of local mode. */
import type { User } from '#api/kinds.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import { type AppliedUsers, type NamedUser, planAcl } from '#control/access/acl-plan.ts';
import { planUser } from '#control/access/user-plan.ts';
import { observeUser } from '#local/manifest/users.ts';
import { announce, type PlaneContext, readSecrets } from './context.ts';
import { type FileStore, timestamp } from './file-store.ts';

/** @param appliedBy returns null if the users of the cluster are not known. */
export function reconcileAccess(
  context: PlaneContext,
  appliedBy: (cluster: string) => AppliedUsers | null,
): void {
  const { store } = context;
  const secrets = readSecrets(store);
  const acls = store.resources('ACL');
  const users = new Map<string, NamedUser>();
  const applied = store
    .resources('MemoryCluster')
    .flatMap(({ metadata }) => appliedBy(metadata.name) ?? []);
  for (const user of store.resources('User')) {
    const { name, generation = 1 } = user.metadata;
    const evaluation = observeUser(user, secrets);
    const { ready } = evaluation;
    users.set(name, ready.status === 'True' ? 'ready' : { reason: ready.reason });
    const aclNames = acls
      .filter(({ spec }) => spec.userNames.includes(name))
      .map(({ metadata }) => metadata.name);
    const observed = { generation, status: user.status, evaluation, aclNames, refusals: [] };
    const confirmed = applied
      .filter(({ userNames }) => userNames.includes(name))
      .flatMap((cluster) => cluster.confirmed ?? []);
    const { status, events } = planUser({ ...observed, confirmed }, timestamp());
    store.writeStatus(user, status);
    for (const event of events) announce(context, user, event);
  }
  for (const acl of acls) {
    const { name, generation = 1 } = acl.metadata;
    const using = store.resources('MemoryCluster').filter(({ spec }) => spec.aclName === name);
    const clusters = new Map(
      using.map(({ metadata }) => [metadata.name, appliedBy(metadata.name)]),
    );
    const { status, events } = planAcl(
      { generation, acl: { ok: true, value: acl }, status: acl.status, users, clusters },
      timestamp(),
    );
    store.writeStatus(acl, status);
    for (const event of events) announce(context, acl, event);
  }
}

/** Deletes the gateway's Secrets that `previous` owned and referenced, if no User references them now. */
export function removeReplacedSecrets(store: FileStore, previous: User): void {
  const namesOf = ({ spec }: User) => spec.authenticationMode.passwords.map(({ name }) => name);
  const inUse = new Set(store.resources('User').flatMap(namesOf));
  for (const secret of store.objects('Secret')) {
    const { name, annotations = {}, ownerReferences = [] } = secret.metadata;
    if (inUse.has(name) || !namesOf(previous).includes(name)) continue;
    if (annotations[ANNOTATIONS.managedBy] !== MANAGED_BY_GATEWAY) continue;
    if (ownerReferences.some(({ uid }) => uid === previous.metadata.uid)) store.remove(secret);
  }
}
