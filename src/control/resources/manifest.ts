/**
 * Builds the labels, selectors and owner references that all desired objects share. The objects are plain JSON for
 * server-side apply, with exactly the fields that the operator owns. An omitted field is left to other managers.
 */
import { API_VERSION } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { APP_NAME, LABELS, OPERATOR_NAME } from '#api/names.ts';
import type { ClusterDnsScope } from '#api/names.ts';
import type { OwnerReference } from '#api/object.ts';
import type { Member } from '#control/topology/members.ts';

/** A cluster's identity and spec. */
export interface ClusterScope extends ClusterDnsScope {
  readonly uid: string;
  /** The accepted spec, which may be older than the one in the API server. */
  readonly spec: MemoryClusterSpec;
}

/** The cluster details from which its objects are built. */
export interface ClusterContext extends ClusterScope {
  /** Namespace of the operator's pods; '' when it does not run in this Kubernetes. */
  readonly operatorNamespace: string;
  /** The user and group ID of the pods; null lets the platform assign one, as OpenShift does. */
  readonly userId: number | null;
}

export interface ManifestMetadata {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly ownerReferences?: readonly OwnerReference[];
}

/** A desired object. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ManifestMetadata;
  readonly [field: string]: unknown;
}

type Labels = Readonly<Record<string, string>>;

/** The labels of everything that belongs to the cluster. */
export function clusterLabels(cluster: string): Labels {
  return {
    [LABELS.name]: APP_NAME,
    [LABELS.instance]: cluster,
    [LABELS.managedBy]: OPERATOR_NAME,
    [LABELS.cluster]: cluster,
  };
}

export function shardLabels(cluster: string, shard: string): Labels {
  return { ...clusterLabels(cluster), [LABELS.shard]: shard };
}

export function memberLabels(cluster: string, member: Member): Labels {
  return {
    ...shardLabels(cluster, member.shard),
    [LABELS.component]: member.kind,
    [LABELS.member]: member.name,
  };
}

/**
 * Returns the scale subresource's `status.selector`, which selects the replicas of one shard. An autoscaler treats the
 * number of these pods as the replica count, and their average usage as the usage per replica.
 */
export function replicaSelector(cluster: string, shard: string): Labels {
  return { ...clusterSelector(cluster), [LABELS.shard]: shard, [LABELS.role]: 'replica' };
}

/** The selector of the pods of a cluster. */
export function clusterSelector(cluster: string): Labels {
  return { [LABELS.cluster]: cluster };
}

/** A selector as text: `holdfast.dev/cluster=shop`. */
export function selectorText(selector: Labels): string {
  return Object.entries(selector)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}

/** Returns a controller reference to the cluster, so that the object is deleted with it. */
export function ownerReference({
  name,
  uid,
}: Pick<ClusterContext, 'name' | 'uid'>): OwnerReference {
  return {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    name,
    uid,
    controller: true,
    blockOwnerDeletion: true,
  };
}

/** The metadata of an owned object. `labels` defaults to those of the cluster. */
export function ownedMetadata(
  context: ClusterScope,
  name: string,
  more: Pick<ManifestMetadata, 'annotations'> & { readonly labels?: Labels } = {},
): ManifestMetadata {
  const { labels = clusterLabels(context.name), annotations = {} } = more;
  return {
    name,
    namespace: context.namespace,
    labels,
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    ownerReferences: [ownerReference(context)],
  };
}

/** Returns `object` without empty values ('', [], {}, undefined), so that the operator does not own those fields. */
export function withoutEmpty<T extends object>(object: T): Partial<T> {
  const kept = Object.entries(object).filter(([, value]) => !isEmpty(value));
  return Object.fromEntries(kept) as Partial<T>;
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === '') return true;
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}
