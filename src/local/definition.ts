/**
 * Resolves a MemoryCluster into a definition that includes everything it refers to, such as users with their password
 * digests. As with the operator, a refused value keeps its applied value, and the other fields are applied.
 */
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { isBuiltInParameterGroup } from '#api/parameter-group.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { decideCaptures } from '#control/capture/decide.ts';
import { dataResources, keyMemoryFor } from '#control/resources/memory.ts';
import { desiredUsers, type ObservedAcl } from '#control/topology/settings.ts';
import type { Settings, UserSetting } from '#protocol/admin/wire.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { inactiveParameters } from '#protocol/config/parameters.ts';
import { resolveArchiveLocation, type ResolvedLocation } from './backups/location.ts';
import { type ResolvedSource, resolveSource } from './following/source.ts';
import { kubernetesFields } from './manifest/kubernetes-fields.ts';
import { ManifestError, type Manifests } from './manifest/manifest.ts';
import { invalidValues, manifestProblems } from './manifest/problems.ts';
import { type MemberInputs, resolveMemberInputs } from './manifest/member-inputs.ts';
import { localTiering } from './manifest/tiering.ts';
import { observeAcl, withLocalAcl } from './manifest/users.ts';

export interface ClusterDefinition extends MemberInputs {
  readonly name: string;
  readonly namespace: string;
  /** Its `parameters` include those of the parameter group. */
  readonly spec: MemoryClusterSpec;
  readonly acl: ObservedAcl;
  /** All users, enabled or not. */
  readonly users: readonly UserSetting[];
  /** The accepted part of `spec.changeCaptures`. */
  readonly captures: readonly CaptureDefinition[];
  /** The location that the log is archived to; null if there is none. */
  readonly archiveLocation: ResolvedLocation | null;
  /** The database of spec.follow; null if there is none. */
  readonly source: ResolvedSource | null;
  /** Fields that are set but have no effect. */
  readonly inactive: readonly string[];
}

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

/**
 * Returns all clusters of the manifests, in order. A problem that would be a condition of a stored object, such as a
 * missing Secret, throws a {@link ManifestError} before anything starts.
 */
export function defineClusters(manifests: Manifests): ClusterDefinition[] {
  const problems = manifestProblems(manifests);
  const definitions = [...manifests.clusters.values()].flatMap((listed) => {
    const { status: _, ...cluster } = listed;
    const { definition, refusals } = desiredOf(manifests, cluster, null, null);
    // `problems` already names invalid parameters, with the object that sets them.
    for (const { message } of refusals.filter(({ reason }) => reason !== 'ParameterInvalid')) {
      problems.push(`MemoryCluster/${cluster.metadata.name}: ${message}`);
    }
    return definition ?? [];
  });
  if (problems.length > 0) throw new ManifestError(problems);
  return definitions;
}

/**
 * @param kept the cluster's last settings, if any.
 * @param running the definition of the running members, if any.
 */
export function desiredOf(
  objects: Manifests,
  object: MemoryCluster,
  kept: Settings | null,
  running: ClusterDefinition | null,
): Desired {
  const { metadata, status } = object;
  const { spec: given, refusal: ofTiering } = localTiering(withLocalAcl(object));
  const acl = observeAcl(objects, given.aclName, kept);
  const users = desiredUsers(acl, kept);
  const refusals: Refusal[] = [];
  const keys = resolveMemberInputs(given, objects, (field, text) => {
    refusals.push({ reason: 'Invalid', message: `${field}: ${text}` });
  });
  const isUnusable = refusals.length > 0 || (ofTiering !== null && status?.effective === undefined);
  if (ofTiering !== null) refusals.push(ofTiering);
  if (isUnusable) {
    const definition = running === null ? null : { ...running, acl, users };
    return { definition, refusals, parameterGroup: status?.parameterGroup };
  }
  const group = objects.parameterGroups.get(given.parameterGroupName);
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
    resolveArchiveLocation(spec, objects.secrets, problem),
  );
  const source = resolveOrKeep(running?.source, refusals, (problem) =>
    resolveSource(spec, objects.secrets, problem),
  );
  const captures = capturesOf(spec, kept, running, refusals);
  const { name, namespace = 'default' } = metadata;
  const version = group && {
    name: group.metadata.name,
    generation: group.metadata.generation ?? 1,
  };
  return {
    definition: {
      name,
      namespace,
      spec,
      acl,
      users,
      captures,
      ...keys,
      archiveLocation,
      source,
      inactive,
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

/** More memory counts only after the members have restarted. */
function capturesOf(
  spec: MemoryClusterSpec,
  kept: Settings | null,
  running: ClusterDefinition | null,
  refusals: Refusal[],
): readonly CaptureDefinition[] {
  const memoryOf = (one: MemoryClusterSpec): number => {
    const resources = dataResources({ ...one, nodeType: '' }, {});
    return keyMemoryFor(
      'refused' in resources ? 0 : (parseQuantity(resources.limits.memory) ?? 0),
      one,
    );
  };
  const memoryBytes = Math.min(memoryOf(spec), memoryOf(running?.spec ?? spec));
  const { captures, errors } = decideCaptures(
    spec.changeCaptures,
    kept?.captures ?? [],
    memoryBytes,
  );
  for (const message of errors) refusals.push({ reason: 'CaptureRefused', message });
  return captures;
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
