/**
 * Resolves a cluster's manifest into a definition that includes everything it refers to: users with their password
 * digests, and the certificate of `spec.tls.secretName`. Problems that the operator reports as conditions (a missing
 * Secret, an unknown ACL) are errors here, before anything starts.
 */
import type { UserSetting } from '#protocol/admin/wire.ts';
import { OPEN_ACCESS } from '#api/acl.ts';
import { inactiveFields } from '#api/inactive.ts';
import type { MemoryCluster, User } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { isBuiltInParameterGroup } from '#api/parameter-group.ts';
import { tokenSubjects } from '#api/user.ts';
import { isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { DEFAULT_USER } from '#protocol/acl/users.ts';
import { optionName } from '#protocol/config/arguments.ts';
import {
  checkParameters,
  inactiveParameters,
  PARAMETER_KEYS,
} from '#protocol/config/parameters.ts';
import { pairProblem } from '#control/pki/inspect.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#control/resources/encryption-key.ts';
import { dataResources, logResources } from '#control/resources/memory.ts';
import { passwordWarning, passwordProblem } from '#control/resources/password.ts';
import { type ObservedAcl, type AdmittedUser, decideSettings } from '#control/topology/settings.ts';
import type { GivenCertificate } from './certificates.ts';
import { type ResolvedSource, resolveSource } from './following/source.ts';
import { ManifestError, type Manifests } from './manifest/manifest.ts';
import { resolveArchiveLocation, type ResolvedLocation } from './backups/location.ts';
import { defineSnapshots, type SnapshotDefinition, snapshotProblems } from './backups/snapshots.ts';

export interface ClusterDefinition {
  readonly name: string;
  readonly namespace: string;
  /** Its `parameters` include those of the parameter group. */
  readonly spec: MemoryClusterSpec;
  readonly acl: ObservedAcl;
  /** All users, enabled or not. */
  readonly users: readonly UserSetting[];
  /** The certificate of spec.tls.secretName; null to generate one. */
  readonly clientCertificate: GivenCertificate | null;
  /** The key file of spec.storage.encryption; null: disks are not encrypted. */
  readonly encryptionKey: string | null;
  /** The location that the log is archived to; null if there is none. */
  readonly archiveLocation: ResolvedLocation | null;
  /** The database of spec.follow; null if there is none. */
  readonly source: ResolvedSource | null;
  /** Backups to take when the cluster is ready. */
  readonly snapshots: readonly SnapshotDefinition[];
  /** Fields that are set but have no effect. */
  readonly inactive: readonly string[];
  /** Warnings about values that are valid but probably unintended. */
  readonly warnings: readonly string[];
}

/** Returns all clusters of the manifests, in order. Throws {@link ManifestError}. */
export function defineClusters(manifests: Manifests): ClusterDefinition[] {
  const problems: string[] = [];
  if (manifests.clusters.size === 0) problems.push('the manifests define no MemoryCluster');
  problems.push(...snapshotProblems(manifests));
  for (const [name, { spec }] of manifests.parameterGroups) {
    for (const sentence of invalidValues(spec.parameters).values()) {
      problems.push(`ParameterGroup/${name}: spec.parameters: ${sentence}`);
    }
  }
  const definitions = [...manifests.clusters.values()].map((cluster) => {
    const problem = (field: string, text: string): void => {
      problems.push(`MemoryCluster/${cluster.metadata.name}: ${field}: ${text}`);
    };
    return define(cluster, manifests, problem, problems);
  });
  if (problems.length > 0) throw new ManifestError(problems);
  return definitions;
}

function define(
  cluster: MemoryCluster,
  manifests: Manifests,
  problem: (field: string, text: string) => void,
  problems: string[],
): ClusterDefinition {
  const { metadata, spec: own } = cluster;
  for (const sentence of checkParameters(own.parameters)) problem('spec.parameters', sentence);
  const group = manifests.parameterGroups.get(own.parameterGroupName);
  const spec = { ...own, parameters: { ...group?.spec.parameters, ...own.parameters } };
  const keys = resolveMemberInputs(spec, manifests, problem);
  if (spec.suspend) problem('spec.suspend', 'a suspended cluster has no members to start');
  if (spec.restoreFrom !== undefined) {
    problem(
      'spec.restoreFrom',
      'local mode does not support this field; use "holdfast restore" instead',
    );
  }
  const acl = aclOf(spec.aclName, manifests, problem, problems);
  const { users } = decideSettings(acl, null, 0).settings;
  // Unlike on Kubernetes, the archive has a default location.
  const overridden = inactiveFields(spec).filter((field) => field !== 'pointInTimeRecovery');
  const snapshots = defineSnapshots(cluster, manifests, problems);
  return {
    name: metadata.name,
    namespace: metadata.namespace ?? 'default',
    spec,
    acl,
    users,
    ...keys,
    archiveLocation: resolveArchiveLocation(spec, manifests.secrets, (text) =>
      problem('spec', text),
    ),
    source: resolveSource(spec, manifests.secrets, (text) => problem('spec', text)),
    snapshots,
    inactive: [
      ...new Set([...onlyOnKubernetes(spec), ...overridden]),
      ...(group !== undefined || isBuiltInParameterGroup(spec.parameterGroupName)
        ? []
        : ['parameterGroupName']),
      ...inactiveParameters(spec.parameters),
      ...snapshots.flatMap(({ name, inactive }) => inactive.map((field) => `${field} of ${name}`)),
    ],
    warnings: users.flatMap(({ name }) => passwordWarnings(manifests.users.get(name), manifests)),
  };
}

/** Returns the error for each known parameter with an invalid value. A group may also name unknown parameters. */
export function invalidValues(parameters: Readonly<Record<string, string>>): Map<string, string> {
  const names = PARAMETER_KEYS.map(optionName).filter((name) => Object.hasOwn(parameters, name));
  return new Map(
    names.flatMap((name) =>
      checkParameters({ [name]: parameters[name] }).map((error) => [name, error] as const),
    ),
  );
}

/** Checks the members' memory, and reads the Secrets that members need at their start. */
export function resolveMemberInputs(
  spec: MemoryClusterSpec,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): Pick<ClusterDefinition, 'clientCertificate' | 'encryptionKey'> {
  for (const resources of [dataResources({ ...spec, nodeType: '' }, {}), logResources(spec)]) {
    if ('refused' in resources) problem('spec', `${resources.message} [${resources.refused}]`);
  }
  const isGiven = spec.tlsEnabled && spec.tls.secretName !== '';
  return {
    clientCertificate: isGiven ? givenCertificate(spec.tls.secretName, manifests, problem) : null,
    encryptionKey: encryptionKeyOf(spec.storage.encryption.secretName, manifests, problem),
  };
}

/** Returns the fields that are set but have no effect in local mode. */
function onlyOnKubernetes(spec: MemoryCluster['spec']): readonly string[] {
  const set = {
    nodeType: spec.nodeType !== '',
    subnetGroupName: spec.subnetGroupName !== '',
    securityGroupIds: spec.securityGroupIds.length > 0,
    snapshotName: spec.snapshotName !== '',
    snapshotRetentionLimit: spec.snapshotRetentionLimit > 0,
    snapshotWindow: spec.snapshotWindow !== '',
    snapshotSchedule: spec.snapshotSchedule !== '',
    backupPods: spec.backupPods !== undefined,
    finalSnapshotName: spec.finalSnapshotName !== '',
    deletionProtection: spec.deletionProtection,
    external: spec.external !== undefined,
  };
  return Object.entries(set).flatMap(([field, isSet]) => (isSet ? [field] : []));
}

/** Returns warnings about stray characters in a user's passwords. */
function passwordWarnings(user: User | undefined, { secrets }: Manifests): string[] {
  const references = user?.spec.authenticationMode.passwords ?? [];
  return references.flatMap(({ name, key }) => {
    const password = secrets.get(name)?.data.get(key);
    const oddity = password === undefined ? null : passwordWarning(password);
    return oddity === null ? [] : [`Secret ${name}, key ${key}: ${oddity}`];
  });
}

function aclOf(
  aclName: string,
  manifests: Manifests,
  problem: (field: string, text: string) => void,
  problems: string[],
): ObservedAcl {
  if (aclName === OPEN_ACCESS) return { state: 'open' };
  const acl = manifests.acls.get(aclName);
  if (acl === undefined) {
    problem('spec.aclName', `there is no ACL ${aclName} in the manifests [AclNotFound]`);
    return { state: 'missing', name: aclName, users: [] };
  }
  const users: AdmittedUser[] = [];
  for (const name of acl.spec.userNames) {
    const user = manifests.users.get(name);
    // Objects in files have no uid.
    if (user !== undefined) {
      users.push({ name, uid: '', setting: userSetting(user, manifests, problems) });
    } else if (name !== DEFAULT_USER) {
      problems.push(`ACL/${aclName}: spec.userNames: there is no User ${name} [UserNotFound]`);
    }
  }
  return { state: 'found', name: aclName, users };
}

function userSetting(user: User, manifests: Manifests, problems: string[]): UserSetting {
  const { name } = user.metadata;
  const { accessString, authenticationMode } = user.spec;
  const problem = (text: string): void => {
    problems.push(`User/${name}: ${text}`);
  };
  const rules = parseAccessString(accessString, REDIS_CATALOG);
  if (isAccessError(rules)) problem(`spec.accessString: ${rules.message} [${rules.error}]`);
  const passwordSha256: string[] = [];
  for (const reference of authenticationMode.passwords) {
    const where = `spec.authenticationMode.passwords: Secret ${reference.name}`;
    const secret = manifests.secrets.get(reference.name);
    const password = secret?.data.get(reference.key);
    if (secret === undefined) problem(`${where} is not in the manifests [SecretNotFound]`);
    else if (password === undefined)
      problem(`${where} has no key ${reference.key} [SecretKeyMissing]`);
    else {
      const wrong = passwordProblem(password);
      const where = `Secret ${reference.name}, key ${reference.key}`;
      if (wrong !== null) problem(`${where}: ${wrong} [PasswordLength]`);
      passwordSha256.push(sha256(password));
    }
  }
  return {
    name,
    on: isAccessError(rules) ? false : (rules.on ?? false),
    passwordSha256,
    noPassword: authenticationMode.type === 'no-password',
    accessString,
    ...(authenticationMode.type === 'iam' ? { tokenSubjects: tokenSubjects(user) } : {}),
  };
}

function encryptionKeyOf(
  name: string,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): string | null {
  if (name === '') return null;
  const field = 'spec.storage.encryption.secretName';
  const secret = manifests.secrets.get(name);
  const content = secret?.data.get(ENCRYPTION_KEY);
  if (content === undefined) {
    const what =
      secret === undefined
        ? 'is not in the manifests [SecretNotFound]'
        : `has no ${ENCRYPTION_KEY} [SecretInvalid]`;
    problem(field, `Secret ${name} ${what}`);
    return null;
  }
  const text = new TextDecoder().decode(content);
  const wrong = encryptionKeyProblem(text);
  if (wrong !== null) {
    problem(field, `Secret ${name}, key ${ENCRYPTION_KEY}: ${wrong} [SecretInvalid]`);
  }
  return text;
}

function givenCertificate(
  name: string,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): GivenCertificate | null {
  const secret = manifests.secrets.get(name);
  const pem = (key: string): string => {
    const content = secret?.data.get(key);
    if (content === undefined) {
      const what = secret === undefined ? 'is not in the manifests' : `has no ${key}`;
      problem('spec.tls.secretName', `Secret ${name} ${what}`);
    }
    return new TextDecoder().decode(content);
  };
  if (secret === undefined) {
    pem('tls.crt');
    return null;
  }
  const given = { certificate: pem('tls.crt'), key: pem('tls.key'), ca: pem('ca.crt') };
  const isWhole = !Object.values(given).includes('');
  const wrong = isWhole ? pairProblem(given, given.ca) : null;
  if (wrong !== null) problem('spec.tls.secretName', `Secret ${name}: ${wrong} [SecretInvalid]`);
  return given;
}
