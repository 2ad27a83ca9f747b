/**
 * Resolves a stored MemoryCluster into a definition. As with the operator, a refused value keeps its applied value, and
 * the other fields are applied.
 */
import { isDeepStrictEqual } from 'node:util';
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { ENGINE_VERSIONS, type MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { isBuiltInParameterGroup } from '#api/parameter-group.ts';
import { fieldAt } from '#kube/object.ts';
import { resolveArchiveLocation } from '#local/backups/location.ts';
import { type ClusterDefinition, invalidValues, resolveMemberInputs } from '#local/definition.ts';
import { resolveSource } from '#local/following/source.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';
import type { ClusterState } from '#local/state.ts';
import { inactiveParameters } from '#protocol/config/parameters.ts';
import { decideSettings } from '#control/topology/settings.ts';
import { observeAcl } from './access.ts';
import { admit } from './admission.ts';
import { readSecrets } from './context.ts';
import { type FileStore, NAMESPACE } from './file-store.ts';

/** The spec fields that have no effect on local processes. */
const KUBERNETES_FIELDS = [
  'nodeType',
  'subnetGroupName',
  'securityGroupIds',
  'maintenanceWindow',
  'autoMinorVersionUpgrade',
  'snapshotRetentionLimit',
  'snapshotWindow',
  'snapshotSchedule',
  'snapshotTimeZone',
  'snapshotVerifyDays',
  'backupCopies',
  'backupPods',
  'image',
  'imagePullSecrets',
  'topology',
  'scheduling',
  'podMetadata',
  'serviceAccountName',
  'access',
  'service',
  'external',
  'paused',
  'suspend',
  'storage.storageClassName',
  'tls.issuerRef',
  'tls.caOverlapSeconds',
] as const;

export interface Refusal {
  readonly reason: ReasonOf<typeof CLUSTER_CONDITIONS, 'Accepted'>;
  readonly message: string;
}

export interface Desired {
  /** Null if the cluster is not running and cannot start with this spec. */
  readonly definition: ClusterDefinition | null;
  readonly refusals: readonly Refusal[];
  readonly parameterGroup: MemoryClusterStatus['parameterGroup'];
}

/** @param running the definition of the running members, if any. */
export function desiredOf(
  store: FileStore,
  object: MemoryCluster,
  state: ClusterState | null,
  running: ClusterDefinition | null,
): Desired {
  const { metadata, spec: given, status } = object;
  const kept = state?.settings ?? null;
  const acl = observeAcl(store, given.aclName, kept);
  const { users } = decideSettings(acl, kept, 0).settings;
  const refusals: Refusal[] = [];
  const secrets = readSecrets(store);
  const keys = resolveMemberInputs(given, { secrets }, (field, text) => {
    refusals.push({ reason: 'Invalid', message: `${field}: ${text}` });
  });
  if (refusals.length > 0) {
    const definition = running === null ? null : { ...running, acl, users };
    return { definition, refusals, parameterGroup: status?.parameterGroup };
  }
  const group = store.find('ParameterGroup', given.parameterGroupName);
  const parameters = { ...group?.spec.parameters, ...given.parameters };
  const invalid = invalidValues(parameters);
  for (const [name, error] of invalid) {
    refusals.push({ reason: 'ParameterInvalid', message: `parameters: ${error}` });
    parameters[name] = kept?.parameters[name] ?? parameters[name];
  }
  const spec = { ...given, parameters, engineVersion: engineVersionOf(object, refusals) };
  const hasGroup = group !== undefined || isBuiltInParameterGroup(given.parameterGroupName);
  const inactive = [
    ...kubernetesFields(object),
    ...(hasGroup ? [] : ['parameterGroupName']),
    ...inactiveParameters(given.parameters),
  ];
  const archiveLocation = resolveOrKeep(running?.archiveLocation, refusals, (problem) =>
    resolveArchiveLocation(spec, secrets, problem),
  );
  const source = resolveOrKeep(running?.source, refusals, (problem) =>
    resolveSource(spec, secrets, problem),
  );
  const identity = { name: metadata.name, namespace: NAMESPACE };
  const version = group && {
    name: group.metadata.name,
    generation: group.metadata.generation ?? 1,
  };
  return {
    definition: {
      ...identity,
      spec,
      acl,
      users,
      ...keys,
      archiveLocation,
      source,
      inactive,
      snapshots: [],
      warnings: [],
    },
    refusals,
    parameterGroup: invalid.size === 0 ? version : status?.parameterGroup,
  };
}

/** Returns the applied value if `resolve` reports a problem. */
function resolveOrKeep<T>(
  applied: T | undefined,
  refusals: Refusal[],
  resolve: (problem: (text: string) => void) => T,
): T | null {
  const problems = new Set<string>();
  const resolved = resolve((text) => problems.add(text));
  for (const message of problems) refusals.push({ reason: 'Invalid', message });
  return problems.size === 0 ? resolved : (applied ?? null);
}

/** True if the definitions differ in a value that members read only at their start. */
export function needsRestart(running: ClusterDefinition, wanted: ClusterDefinition): boolean {
  return !isDeepStrictEqual(startValues(running), startValues(wanted));
}

function startValues(definition: ClusterDefinition): readonly unknown[] {
  const { spec, clientCertificate, encryptionKey } = definition;
  return [
    [spec.engine, spec.engineVersion, spec.clusterMode],
    [spec.durability, spec.reads, spec.asyncLossBoundMs],
    [keyMemoryBytes(definition), spec.resources, spec.transactionLog.resources],
    [spec.tls.clientAuth, spec.tls.extraNames, clientCertificate, encryptionKey],
  ];
}

function engineVersionOf(
  { spec, status }: MemoryCluster,
  refusals: Refusal[],
): MemoryClusterSpec['engineVersion'] {
  const later = ENGINE_VERSIONS.slice(ENGINE_VERSIONS.indexOf(spec.engineVersion) + 1);
  const applied = later.find((version) => version === status?.effective?.engineVersion);
  if (applied === undefined) return spec.engineVersion;
  const message = `engineVersion stays ${applied}: it cannot be downgraded to ${spec.engineVersion}`;
  refusals.push({ reason: 'DowngradeRefused', message });
  return applied;
}

/** Returns the fields without effect that differ from their defaults. */
function kubernetesFields(object: MemoryCluster): readonly string[] {
  const defaults = admit({ ...object, spec: {} });
  return KUBERNETES_FIELDS.filter((field) => {
    const path = ['spec', ...field.split('.')];
    return !isDeepStrictEqual(fieldAt(object, ...path), fieldAt(defaults, ...path));
  });
}
