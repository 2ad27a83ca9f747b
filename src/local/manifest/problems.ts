/** Checks the references between the objects of manifests, and the values that their schemas cannot check. */
import { OPEN_ACCESS } from '#api/acl.ts';
import { hasLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { resolveLocation } from '#local/backups/location.ts';
import { observeUser } from './users.ts';
import { DEFAULT_USER } from '#protocol/acl/users.ts';
import { optionName } from '#protocol/config/arguments.ts';
import { checkParameters, PARAMETER_KEYS } from '#protocol/config/parameters.ts';
import { ManifestError, type Manifests } from './manifest.ts';

/** Returns the problems of groups, of clusters, and of the ACLs and Users that the clusters use. */
export function manifestProblems(manifests: Manifests): string[] {
  const ofGroups = [...manifests.parameterGroups].flatMap(([name, { spec }]) =>
    [...invalidValues(spec.parameters).values()].map(
      (text) => `ParameterGroup/${name}: spec.parameters: ${text}`,
    ),
  );
  const ofClusters = [...manifests.clusters.values()].flatMap((one) =>
    clusterProblems(one, manifests),
  );
  return [...new Set([...ofGroups, ...ofClusters])];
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

function clusterProblems({ metadata, spec }: MemoryCluster, manifests: Manifests): string[] {
  const what = `MemoryCluster/${metadata.name}`;
  const problems = checkParameters(spec.parameters).map(
    (text) => `${what}: spec.parameters: ${text}`,
  );
  if (spec.suspend)
    problems.push(`${what}: spec.suspend: a suspended cluster has no members to start`);
  const { aclName } = spec;
  if (aclName === '' || aclName === OPEN_ACCESS) return problems;
  const acl = manifests.acls.get(aclName);
  if (acl === undefined) {
    problems.push(
      `${what}: spec.aclName: there is no ACL ${aclName} in the manifests [AclNotFound]`,
    );
  }
  for (const name of acl?.spec.userNames ?? []) {
    const user = manifests.users.get(name);
    if (user !== undefined) {
      const { accepted, ready } = observeUser(user, manifests.secrets);
      const failed = [accepted, ready].find(({ status }) => status === 'False');
      if (failed !== undefined) problems.push(`User/${name}: ${failed.message} [${failed.reason}]`);
    } else if (name !== DEFAULT_USER) {
      problems.push(`ACL/${aclName}: spec.userNames: there is no User ${name} [UserNotFound]`);
    }
  }
  return problems;
}

export interface SelfContained {
  readonly manifests: Manifests;
  /** The clusters whose `snapshotName` was removed. */
  readonly unrestored: readonly string[];
}

/**
 * Prepares manifests that run without stored objects, so that no object waits for one that never appears. Clusters
 * start in order, so a cluster can be restored only from a Snapshot of an earlier one. Any other `snapshotName` is
 * removed, because a manifest keeps that field after its restore. Throws {@link ManifestError}.
 */
export function selfContained(manifests: Manifests): SelfContained {
  const problems = [...manifests.snapshots.keys()].flatMap((name) =>
    snapshotProblems(name, manifests),
  );
  if (manifests.clusters.size === 0) problems.push('the manifests define no MemoryCluster');
  const clusters = new Map<string, MemoryCluster>();
  const unrestored: string[] = [];
  for (const [name, cluster] of manifests.clusters) {
    const { snapshotName, restoreFrom: { snapshotName: origin = '' } = {} } = cluster.spec;
    if (origin !== '' && !clusters.has(clusterOf(origin, manifests))) {
      problems.push(
        `MemoryCluster/${name}: spec.restoreFrom.snapshotName: ${origin} is not a Snapshot of an earlier cluster in the manifests`,
      );
    }
    const isIgnored = snapshotName !== '' && !clusters.has(clusterOf(snapshotName, manifests));
    if (isIgnored) unrestored.push(name);
    clusters.set(
      name,
      isIgnored ? { ...cluster, spec: { ...cluster.spec, snapshotName: '' } } : cluster,
    );
  }
  if (problems.length > 0) throw new ManifestError(problems);
  return { manifests: { ...manifests, clusters }, unrestored };
}

function snapshotProblems(name: string, manifests: Manifests): string[] {
  const { clusterName = '', copyOf = '', backups } = manifests.snapshots.get(name)?.spec ?? {};
  const cluster = manifests.clusters.get(clusterOf(name, manifests));
  const problems: string[] = [];
  if (cluster !== undefined) {
    const location = backups !== undefined && hasLocation(backups) ? backups : cluster.spec.backups;
    resolveLocation(location, manifests.secrets, (text) => problems.push(text));
  } else if (copyOf === '')
    problems.push(`spec.clusterName: there is no MemoryCluster ${clusterName}`);
  else problems.push(`spec.copyOf: ${copyOf} is not a Snapshot of a cluster in the manifests`);
  return problems.map((text) => `Snapshot/${name}: ${text}`);
}

/** Returns the name of the cluster whose data a Snapshot or a copy has; '' if the manifests do not show it. */
function clusterOf(snapshot: string, { snapshots }: Manifests): string {
  let spec = snapshots.get(snapshot)?.spec;
  // The limit ends a cycle of copies.
  for (let left = snapshots.size; left > 0 && spec !== undefined && spec.copyOf !== ''; left--) {
    spec = snapshots.get(spec.copyOf)?.spec;
  }
  return spec?.clusterName ?? '';
}
