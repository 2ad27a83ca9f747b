/**
 * Plans a new cluster that starts from a Snapshot or a log archive. The ACL is copied from a cluster or named
 * explicitly; it never defaults to open access.
 */
import { aclNameOf } from '#api/acl.ts';
import { API_VERSION } from '#api/kinds.ts';
import { LABELS } from '#api/names.ts';
import type { TargetFields } from '#api/point-in-time.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { fieldAt, isRecord, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { inheritance } from '#management/model/inheritance.ts';
import { whyNotRestorable } from '#management/model/progress.ts';
import { ManagementError } from './errors.ts';
import { findCluster, listClusters, nameTaken, type Objects, tryRead } from './kube.ts';

const MAX_SUGGESTIONS = 10;

interface PastState extends Partial<TargetFields> {
  readonly clusterName: string;
  /** With '', the cluster that now has the name is used, if there is one. */
  readonly clusterId: string;
}

/** The cluster that the data comes from. It may no longer exist. */
interface Origin {
  readonly name: string;
  /** '' if unknown. */
  readonly clusterId: string;
  /** The part of its spec that is known without the cluster. */
  readonly spec: object;
  readonly restoreFrom: object;
  /** The Secret with the key of its backup; '' if the backup is not encrypted, and null if that is unknown. */
  readonly keySecret: string | null;
}

export interface RestoreRequest {
  readonly source: { readonly snapshotName: string } | PastState;
  /** The name of the new cluster. */
  readonly name: string;
  readonly expiry: 'keep' | 'shift';
  /** The cluster whose spec is copied. The default is the cluster that was backed up. */
  readonly like?: string;
  readonly aclName?: string;
  readonly numShards?: number;
  readonly numReplicasPerShard?: number;
}

export interface RestorePlan {
  /** The validated MemoryCluster. Pass it to `createNew` to start the restore. */
  readonly cluster: KubeObject;
  /** Describes the origin of the spec, such as `the spec of shop`. */
  readonly note: string;
}

/** Validates the request and builds the MemoryCluster. It writes nothing. */
export async function planRestore(kube: Objects, request: RestoreRequest): Promise<RestorePlan> {
  const { source, name, expiry, like: _, ...overrides } = request;
  // Local mode would treat an empty name as open access.
  if (request.aclName === '')
    throw new ManagementError('invalid-argument', 'the ACL name must not be empty');
  const clusters = await listClusters(kube, kube.namespace);
  const origin =
    'snapshotName' in source
      ? snapshotOrigin(await findSnapshot(kube, source.snapshotName))
      : archiveOrigin(source, clusters);
  // This also applies to a dry run: applying its manifest would modify the existing cluster.
  const taken = clusters.find(({ metadata }) => metadata.name === name);
  if (taken !== undefined) throw nameTaken('MemoryCluster', name);
  const { spec, note } = await baseSpec(kube, origin, clusters, request);
  const cluster = {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name, namespace: kube.namespace },
    spec: { ...spec, ...overrides, restoreFrom: { ...origin.restoreFrom, expiry } },
  };
  const parsed = parseManifest('MemoryCluster', cluster, { unknownFields: 'ignore' });
  if (!parsed.ok) throw new ManagementError('invalid-spec', describeErrors(parsed.errors));
  await refuseOldClaims(kube.client, kube.namespace, name);
  return { cluster, note };
}

function snapshotOrigin(snapshot: KubeObject): Origin {
  const [name, clusterId = ''] = stringAt(snapshot, 'status', 'manifest').split('/');
  return {
    name,
    clusterId,
    spec: { numShards: listAt(snapshot, 'status', 'shards').length },
    restoreFrom: { snapshotName: snapshot.metadata.name },
    keySecret: stringAt(snapshot, 'status', 'backups', 'encryption', 'secretName'),
  };
}

/** Sets the ID, so that the data of an earlier cluster never gets the ACL of the current one by default. */
function archiveOrigin(source: PastState, clusters: readonly KubeObject[]): Origin {
  const name = source.clusterName;
  const current = clusters.find(({ metadata }) => metadata.name === name);
  const clusterId = source.clusterId || stringAt(current, 'status', 'clusterId');
  return { name, clusterId, spec: {}, restoreFrom: { ...source, clusterId }, keySecret: null };
}

async function findSnapshot({ client, namespace }: Objects, name: string): Promise<KubeObject> {
  const { items } = await client.list('Snapshot', namespace);
  const found = items.find(({ metadata }) => metadata.name === name);
  if (found === undefined) {
    const timeOf = (one: KubeObject): string => stringAt(one, 'status', 'completedAt');
    const newest = items
      .filter((one) => whyNotRestorable(one) === null)
      .toSorted((one, other) => timeOf(other).localeCompare(timeOf(one)))
      .slice(0, MAX_SUGGESTIONS)
      .map(({ metadata }) => metadata.name);
    const hint =
      newest.length > 0
        ? `newest Snapshots: ${newest.join(', ')}`
        : 'the namespace has no complete Snapshots';
    const message = `Snapshot ${name} not found in namespace ${namespace}; ${hint}`;
    throw new ManagementError('not-found', message);
  }
  const why = whyNotRestorable(found);
  if (why !== null) throw new ManagementError('invalid-state', `Snapshot ${name} ${why}`);
  return found;
}

/** Returns the spec that the overrides are applied to, and a phrase that describes its origin. */
async function baseSpec(
  kube: Objects,
  { name: origin, clusterId, spec: knownSpec, keySecret }: Origin,
  clusters: readonly KubeObject[],
  { like, aclName, numShards }: RestoreRequest,
): Promise<{ readonly spec: object; readonly note: string }> {
  // Match by ID, because a newer cluster with the same name may admit different users.
  const model =
    like === undefined
      ? clusters.find(
          (one) => clusterId !== '' && stringAt(one, 'status', 'clusterId') === clusterId,
        )
      : await findCluster(kube, like);
  if (model !== undefined) {
    // With autoscaling, the operator would raise the requested number to that of the backup.
    const replaced = numShards === undefined ? [] : ['autoscaling'];
    const { spec, leftOut } = inheritance(model['spec'], replaced);
    const without = leftOut.length === 0 ? '' : `, without ${leftOut.join(', ')}`;
    return {
      spec: {
        ...spec,
        aclName: aclNameOf(model),
        ...volumesLike(spec, like === undefined, keySecret),
      },
      note: `the spec of ${model.metadata.name}${without}`,
    };
  }
  if (aclName === undefined) {
    const hasSuccessor = clusters.some(({ metadata }) => metadata.name === origin);
    const successor = hasSuccessor
      ? ' (the current cluster with that name is a different one)'
      : '';
    throw new ManagementError(
      'acl-required',
      `the source cluster ${origin} no longer exists${successor}, and a backup contains no users`,
    );
  }
  return {
    spec: { ...knownSpec, ...volumesLike({}, false, keySecret) },
    note: `the default spec because ${origin} no longer exists: default memory and volume sizes, cluster mode, no data tiering, no nightly backups`,
  };
}

/**
 * Returns the `storage` that the operator needs for an encrypted backup. The volumes stay unencrypted if those of the
 * source are, and otherwise use the backup's key.
 */
function volumesLike(spec: object, isOfSource: boolean, keySecret: string | null): object {
  const storage = fieldAt(spec, 'storage');
  const hasKey = stringAt(storage, 'encryption', 'secretName') !== '';
  if (hasKey || keySecret === '' || (keySecret === null && !isOfSource)) return {};
  const encryption = isOfSource ? { plaintext: true } : { secretName: keySecret };
  return { storage: { ...(isRecord(storage) && storage), encryption } };
}

/** The store of local mode ignores the selector, but it has no claims. */
interface ClaimReader {
  list(
    kind: 'PersistentVolumeClaim',
    namespace: string,
    options: { labelSelector: string },
  ): Promise<{ readonly items: readonly KubeObject[] }>;
}

/** A cluster never starts on another cluster's claims. If they cannot be listed here, the operator reports them. */
async function refuseOldClaims(
  client: ClaimReader,
  namespace: string,
  name: string,
): Promise<void> {
  const labelSelector = `${LABELS.cluster}=${name},!${LABELS.retired}`;
  const claims = await tryRead('claims', [], () =>
    client.list('PersistentVolumeClaim', namespace, { labelSelector }),
  );
  if (claims === null || claims.items.length === 0) return;
  throw new ManagementError(
    'already-exists',
    `volumes of a previous cluster ${name} still exist and may hold newer data than the backup: choose another name. ` +
      `To list them: kubectl get pvc -n ${namespace} -l ${LABELS.cluster}=${name}`,
  );
}
