/** Reconciles Users and ACLs with the operator's planners, and resolves the users of a cluster. */
import type { Settings } from '#protocol/admin/wire.ts';
import { OPEN_ACCESS } from '#api/acl.ts';
import type { User } from '#api/kinds.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { type NamedUser, planAcl } from '#control/access/acl-plan.ts';
import type { AppliedUsers } from '#control/access/acl-plan.ts';
import { evaluateUser, type Password, type UserEvaluation } from '#control/access/evaluate-user.ts';
import { planUser } from '#control/access/user-plan.ts';
import { passwordProblem, passwordWarning } from '#control/resources/password.ts';
import { keptUserNames, type ObservedAcl } from '#control/topology/settings.ts';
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
    const evaluation = evaluate(user, secrets);
    users.set(name, evaluation.setting === null ? { reason: evaluation.ready.reason } : 'ready');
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

/** @param kept the cluster's last settings, whose users stay if the ACL is missing. */
export function observeAcl(store: FileStore, aclName: string, kept: Settings | null): ObservedAcl {
  if (aclName === OPEN_ACCESS) return { state: 'open' };
  const acl = store.find('ACL', aclName);
  const secrets = readSecrets(store);
  const users = (acl?.spec.userNames ?? keptUserNames(kept)).flatMap((name) => {
    const user = store.find('User', name);
    if (user === undefined) return [];
    return [{ name, uid: user.metadata.uid ?? '', setting: evaluate(user, secrets).setting }];
  });
  return { state: acl === undefined ? 'missing' : 'found', name: aclName, users };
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

function evaluate(user: User, secrets: Manifests['secrets']): UserEvaluation {
  const passwords = user.spec.authenticationMode.passwords.map(({ name, key }): Password => {
    if (!secrets.has(name)) return { state: 'SecretNotFound', message: `Secret ${name} not found` };
    const password = secrets.get(name)?.data.get(key);
    if (password === undefined) {
      return { state: 'SecretKeyMissing', message: `Secret ${name} has no key ${key}` };
    }
    const where = `Secret ${name}, key ${key}`;
    const problem = passwordProblem(password);
    if (problem !== null) return { state: 'PasswordLength', message: `${where}: ${problem}` };
    const warning = passwordWarning(password);
    const oddity = warning === null ? {} : { oddity: `${where}: ${warning}` };
    return { state: 'ok', sha256: sha256(password), ...oddity };
  });
  return evaluateUser({ ok: true, value: user }, passwords);
}
