/** Converts manifests to objects for the store. A set of manifests is applied entirely or not at all. */
import { existsSync } from 'node:fs';
import { OPEN_ACCESS } from '#api/acl.ts';
import { isChosen, isEncrypted } from '#api/backups.ts';
import type { Kind, MemoryCluster, ResourceOf } from '#api/kinds.ts';
import { ANNOTATIONS } from '#api/names.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { isOpenToAll } from '#control/topology/settings.ts';
import type { KubeObject } from '#kube/object.ts';
import { archiveLocationOf } from '#local/backups/location.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { ManifestError, type Manifests, type Secret } from '#local/manifest/manifest.ts';
import { withLocalAcl } from '#local/manifest/users.ts';
import { intactState } from '#local/state.ts';
import { type FileStore, NAMESPACE } from './file-store.ts';

/**
 * Throws {@link ManifestError}.
 * @param restarts false if changes that need a restart of the members are deferred, and therefore cannot do harm.
 */
export function manifestObjects(
  store: FileStore,
  manifests: Manifests,
  restarts = true,
): readonly KubeObject[] {
  const { secrets, ...ofKind } = manifests;
  // A cluster in a manifest must be complete. Snapshots may refer to stored objects.
  defineClusters(manifests);
  const resources = Object.values(ofKind).flatMap((named): ResourceOf[Kind][] => [
    ...named.values(),
  ]);
  const objects = [...resources.map(resourceObject), ...[...secrets.values()].map(secretObject)];
  const problems = objects
    .filter((object) => store.isStored(object))
    .map(
      ({ kind, metadata }) =>
        `${kind}/${metadata.name} was already created through the console or the AWS API: delete it, or choose another name`,
    );
  problems.push(...refusedChanges(store, manifests, restarts));
  if (problems.length > 0) throw new ManifestError(problems);
  return objects;
}

/** Throws {@link ManifestError}. Compares with the applied settings, because no manifest is kept between runs. */
export function checkStoredSettings(directory: string, { clusters }: Manifests): void {
  const problems = [...clusters].flatMap(([cluster, { spec }]) => {
    const files = clusterFiles(directory, cluster);
    const settings = intactState(files)?.settings ?? null;
    const ofCaptures = (settings?.captures ?? [])
      .filter(({ name, partitions }) =>
        spec.changeCaptures.some((one) => one.name === name && one.partitions !== partitions),
      )
      .map(
        ({ name, partitions }) =>
          `spec.changeCaptures[${name}].partitions cannot be changed: set it to ${partitions}, or add a capture with another name`,
      );
    const ofAcl =
      spec.aclName === '' && settings !== null && !isOpenToAll(settings)
        ? [
            'spec.aclName is missing, but the cluster has users: name their ACL, or open-access to admit every client',
          ]
        : [];
    const ofKey =
      spec.storage.encryption.secretName === '' &&
      settings !== null &&
      existsSync(files.encryptionKey)
        ? [
            'spec.storage.encryption.secretName is missing, but the data of the cluster is encrypted: set it again',
          ]
        : [];
    return [...ofCaptures, ...ofAcl, ...ofKey].map(
      (problem) => `MemoryCluster/${cluster}: ${problem}`,
    );
  });
  if (problems.length > 0) throw new ManifestError(problems);
}

/** Throws {@link ManifestError} unless these clusters exist. Their Snapshots do not, so a new one would start empty. */
export function checkRestored(directory: string, clusters: readonly string[]): void {
  const problems = clusters
    .filter((name) => intactState(clusterFiles(directory, name))?.serving === undefined)
    .map(
      (name) =>
        `MemoryCluster/${name}: spec.snapshotName is not a Snapshot of an earlier cluster in the manifests: use "holdfast restore", or remove the field to start empty`,
    );
  if (problems.length > 0) throw new ManifestError(problems);
}

/** A truncated file can be valid, so a change must neither stop a cluster nor remove its authentication. */
function refusedChanges(
  store: FileStore,
  { clusters, snapshots }: Manifests,
  restarts: boolean,
): readonly string[] {
  const ofClusters = store.resources('MemoryCluster').flatMap((previous) => {
    if (!store.isMirrored(previous)) return [];
    const problem = clusterProblem(previous, clusters.get(previous.metadata.name), restarts);
    return problem === '' ? [] : [`MemoryCluster/${previous.metadata.name}: ${problem}`];
  });
  const ofSnapshots = [...snapshots].flatMap(([name, next]) => {
    const previous = store.find('Snapshot', name);
    if (previous === undefined || !store.isMirrored(previous)) return [];
    const parsed = parseManifest('Snapshot', next, { previous });
    return parsed.ok ? [] : [`Snapshot/${name}: ${describeErrors(parsed.errors)}`];
  });
  return [...ofClusters, ...ofSnapshots];
}

function clusterProblem(
  previous: MemoryCluster,
  next: MemoryCluster | undefined,
  restarts: boolean,
): string {
  if (next === undefined)
    return ['create-failed', 'restore-failed'].includes(previous.status?.phase ?? '')
      ? ''
      : 'removing a cluster requires a restart';
  const { aclName, tls } = previous.spec;
  if (withLocalAcl(next).spec.aclName === OPEN_ACCESS && aclName !== OPEN_ACCESS) {
    return `removing the ACL ${aclName} opens the cluster to all clients and requires a restart`;
  }
  // The archiver and the backup jobs would stop encrypting at once, without a restart of the members.
  const { backups } = next.spec;
  if (
    isEncrypted(archiveLocationOf(previous.spec)) &&
    !isEncrypted(archiveLocationOf(next.spec)) &&
    !isChosen(backups.encryption)
  )
    return 'removing the encryption key would store backups unencrypted: set it again, or set backups.encryption.plaintext to true';
  if (!restarts) return '';
  if (tls.clientAuth === 'Required' && next.spec.tls.clientAuth !== 'Required') {
    return 'lowering tls.clientAuth admits clients without a certificate and requires a restart';
  }
  const parsed = parseManifest('MemoryCluster', next, { previous });
  return parsed.ok ? '' : describeErrors(parsed.errors);
}

/** Keeps only the tags of the annotations. The others could allow changes, or repeat an operation at every start. */
function resourceObject(resource: ResourceOf[Kind]): KubeObject {
  const { apiVersion, kind, metadata, spec } =
    resource.kind === 'MemoryCluster' ? withLocalAcl(resource) : resource;
  const tags = metadata.annotations?.[ANNOTATIONS.awsTags];
  const annotations = tags === undefined ? {} : { [ANNOTATIONS.awsTags]: tags };
  return {
    apiVersion,
    kind,
    metadata: { name: metadata.name, namespace: NAMESPACE, annotations },
    spec,
  };
}

function secretObject({ name, data }: Secret): KubeObject {
  const encoded = [...data].map(([key, bytes]) => [key, Buffer.from(bytes).toString('base64')]);
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: NAMESPACE },
    data: Object.fromEntries(encoded),
  };
}
