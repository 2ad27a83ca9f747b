/** Turns a requested change into the object to write. Planning writes nothing, and its result is not redacted. */
import { isBuiltInAcl, OPEN_ACCESS } from '#api/acl.ts';
import { API_VERSION } from '#api/kinds.ts';
import { isNotFound } from '#kube/errors.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { checkBackup } from '#management/backup.ts';
import { ManagementError } from '#management/errors.ts';
import { findCluster } from '#management/kube.ts';
import type {
  Change,
  InputError,
  RestoreOperation,
  SpecVersion,
} from '#management/model/objects/change.ts';
import { type Manifest, redactedManifest, unredact } from '#management/model/objects/redaction.ts';
import { OPEN_ACCESS_RISK, risksOf } from '#management/model/objects/risks.ts';
import { compactSpec, patchBetween, type Spec, withValue } from '#management/model/objects/spec.ts';
import { inputErrors } from '#management/model/objects/validation.ts';
import { objectsIn, type Platform } from '#management/platform.ts';
import { planRestore, type RestoreRequest } from '#management/restore.ts';
import { engineErrors } from './engine-errors.ts';
import { passwordErrors, passwordReference } from './password.ts';
import { readUnchanged } from './version.ts';

export interface Plan {
  readonly object: Manifest;
  /** The current version, if the plan is an update. */
  readonly stored?: KubeObject;
  readonly password?: string;
  readonly errors: readonly InputError[];
  readonly notes: readonly string[];
  readonly risks: readonly string[];
}

export async function planChange(platform: Platform, change: Change): Promise<Plan> {
  const { operation } = change;
  if (operation.type === 'update') return planUpdate(platform, change, operation.version);
  if (operation.type === 'restore') return planRestored(platform, change, operation);
  return operation.password === undefined
    ? planCreation(platform, change)
    : planUserWithPassword(platform, change, operation.password);
}

async function planUpdate(
  { store }: Platform,
  change: Change,
  version: SpecVersion,
): Promise<Plan> {
  const { kind } = change;
  const stored = await readUnchanged(store, change, version);
  const before = compactSpec(kind, stored['spec']);
  const shown = redactedManifest(kind, stored).spec;
  const spec = compactSpec(kind, unredact(change.spec, shown, before));
  const object = { ...stored, spec };
  const errors = inputErrors(kind, object, stored);
  const patch = patchBetween(before, spec);
  if (errors.length === 0) {
    errors.push(...engineErrors(patch), ...(await aclErrors(store, change.namespace, patch)));
  }
  const risks = errors.length === 0 ? risksOf(kind, before, spec) : [];
  return { object, stored, errors, notes: [], risks };
}

/** A cluster whose new ACL does not exist keeps its previous users, so an open cluster would stay open. */
async function aclErrors(
  store: ObjectStore,
  namespace: string,
  patch: Spec,
): Promise<InputError[]> {
  const name = stringAt(patch, 'aclName');
  if (name === '' || isBuiltInAcl(name)) return [];
  const isMissing = await store.get('ACL', namespace, name).then(() => false, isNotFound);
  const message = `ACL ${name} does not exist: create it first`;
  return isMissing ? [{ field: 'spec.aclName', message }] : [];
}

async function planCreation(platform: Platform, change: Change): Promise<Plan> {
  const { kind, namespace, spec } = change;
  const object = newObject(platform, change, spec);
  const errors = inputErrors(kind, object, null);
  if (errors.length === 0) errors.push(...engineErrors(spec));
  const clusterName = stringAt(spec, 'clusterName');
  if (kind === 'Snapshot' && clusterName !== '' && errors.length === 0) {
    checkBackup(await findCluster(objectsIn(platform, namespace), clusterName), spec);
  }
  const warnings = kind === 'MemoryCluster' && isOpen(platform, spec) ? [OPEN_ACCESS_RISK] : [];
  return startsWithData(object.spec)
    ? { object, errors, notes: [], risks: warnings }
    : { object, errors, notes: warnings, risks: [] };
}

function isOpen({ kind }: Platform, spec: Spec): boolean {
  const name = stringAt(spec, 'aclName');
  return name === OPEN_ACCESS || (name === '' && kind === 'local');
}

function startsWithData(spec: Spec): boolean {
  return (
    'snapshotName' in spec ||
    'restoreFrom' in spec ||
    stringAt(spec, 'storage', 'adoptClusterId') !== ''
  );
}

async function planUserWithPassword(
  platform: Platform,
  change: Change,
  password: string,
): Promise<Plan> {
  if (change.kind !== 'User')
    throw new ManagementError('invalid-argument', 'only a User can have a password');
  const reference = passwordReference(change.name);
  const passwords = [reference, ...listAt(change.spec, 'authenticationMode', 'passwords')];
  const spec = withValue(change.spec, 'authenticationMode.passwords', passwords);
  const plan = await planCreation(platform, { ...change, spec });
  // The reference is invalid only if the user's name is, which has its own error.
  const errors = plan.errors.filter(({ field }) => !field.endsWith('passwords[0].name'));
  const notes = [
    `The password is stored in the new Secret ${reference.name}, which is not part of the YAML.`,
  ];
  return { ...plan, password, notes, errors: [...errors, ...passwordErrors(password)] };
}

async function planRestored(
  platform: Platform,
  change: Change,
  operation: RestoreOperation,
): Promise<Plan> {
  const { kind, namespace, name } = change;
  if (kind !== 'MemoryCluster')
    throw new ManagementError('invalid-argument', 'only a MemoryCluster can be restored');
  const { restoreFrom, ...overrides } = change.spec;
  const requested = newObject(platform, change, overrides);
  const errors = inputErrors(kind, requested, null);
  if (errors.length > 0) return { object: requested, errors, notes: [], risks: [] };
  const expiry = stringAt(restoreFrom, 'expiry') === 'shift' ? 'shift' : 'keep';
  const source = restoreSource(operation, restoreFrom);
  const request: RestoreRequest = { ...overrides, source, name, expiry };
  const { cluster, note } = await planRestore(objectsIn(platform, namespace), request);
  return {
    object: newObject(platform, change, cluster['spec']),
    errors,
    notes: [`The new cluster uses ${note}.`],
    risks: 'aclName' in overrides && isOpen(platform, overrides) ? [OPEN_ACCESS_RISK] : [],
  };
}

function restoreSource(
  operation: RestoreOperation,
  restoreFrom: unknown,
): RestoreRequest['source'] {
  if ('snapshotName' in operation) return { snapshotName: operation.snapshotName };
  return {
    clusterName: operation.clusterName,
    clusterId: '',
    time: stringAt(restoreFrom, 'time').trim(),
    base: stringAt(restoreFrom, 'base').trim(),
    ...(fieldAt(restoreFrom, 'beforeFlush') === true ? { beforeFlush: true } : {}),
  };
}

function newObject(
  { defaultBackups: backups }: Platform,
  { kind, namespace, name }: Change,
  given: unknown,
): Manifest {
  const defaults =
    kind === 'MemoryCluster' && backups !== null ? compactSpec(kind, { backups }) : {};
  const spec = { ...defaults, ...compactSpec(kind, given) };
  return { apiVersion: API_VERSION, kind, metadata: { name, namespace }, spec };
}
