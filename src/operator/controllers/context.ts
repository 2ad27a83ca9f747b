/** Defines the context that all controllers share: the API client, the caches, the metrics and the work queues. */
import type { Kind, ResourceOf } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { Applier } from '#kube/apply.ts';
import type { Cache } from '#kube/cache.ts';
import type { KubeClient } from '#kube/client.ts';
import type { KindName } from '#kube/kinds.ts';
import { keyOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Metrics } from '#operator/runtime/metrics.ts';
import type { Finalizers, OperatorLog } from '#operator/runtime/operator-process.ts';
import type { Recorder } from '#operator/runtime/recorder.ts';
import type { AppliedUsers } from '#control/access/acl-plan.ts';
import type { TokenOptions } from './memorycluster/security/token-keys.ts';
import type { SecretReader } from './secrets.ts';

/** Kinds that are watched; Secrets and Nodes are not. */
export const WATCHED = [
  'MemoryCluster',
  'User',
  'ACL',
  'Snapshot',
  'ParameterGroup',
  'SubnetGroup',
  'StatefulSet',
  'Pod',
  'PersistentVolumeClaim',
  'Service',
  'ServiceAccount',
  'ConfigMap',
  'PodDisruptionBudget',
  'NetworkPolicy',
] as const satisfies readonly KindName[];

export type WatchedKind = (typeof WATCHED)[number];

/** `ForeignPolicy` holds the NetworkPolicies that the operator did not create, without their rules. */
export type Caches = Readonly<Record<WatchedKind | 'ForeignPolicy', Cache>>;

export interface ControllerEnv {
  readonly client: KubeClient;
  readonly applier: Applier;
  readonly finalizers: Finalizers;
  readonly recorder: Recorder;
  readonly metrics: Metrics;
  readonly log: OperatorLog;
  readonly caches: Caches;
  readonly secrets: SecretReader;
  /** Queues the object for a reconcile by the controller of `kind`. */
  readonly enqueue: (kind: Kind, key: string) => void;
  /** The applied users by cluster key, as the MemoryCluster controller last observed them. */
  readonly appliedUsers: Map<string, AppliedUsers>;
  /** The egress rules by which backup jobs reach object stores. If absent, they may connect anywhere. */
  readonly backupEgress?: readonly object[] | undefined;
  readonly tokens?: TokenOptions | undefined;
}

/** The names of indexes on the caches. */
export const INDEX = {
  /** Objects of a cluster: `namespace/cluster`, by label. */
  cluster: 'cluster',
  /** ACLs by user, MemoryClusters by ACL, and Snapshots by cluster. The key is the referenced `namespace/name`. */
  refers: 'refers',
  /** Pods of backup jobs, by the Job's `namespace/name`. */
  backupJob: 'backupJob',
  /** Pods of archivers and of replicators, by `namespace/cluster`. */
  archiver: 'archiver',
  replicator: 'replicator',
  /** Placeholder pods, by `namespace/cluster`. */
  placeholder: 'placeholder',
  /** Standbys, by the name of their source, which may be in any namespace. */
  standbyOf: 'standbyOf',
  /** MemoryClusters, Users and foreign policies, by namespace. */
  namespace: 'namespace',
} as const;

/**
 * Returns the clusters that a User affects: their ACL lists the user, or their ACL is deleted and the user is still
 * applied.
 */
export function clustersOfUser(
  { caches, appliedUsers }: Pick<ControllerEnv, 'caches' | 'appliedUsers'>,
  key: string,
): readonly string[] {
  const slash = key.indexOf('/');
  const [namespace, name] = [key.slice(0, slash), key.slice(slash + 1)];
  const naming = caches.ACL.by(INDEX.refers, key).flatMap((acl) =>
    caches.MemoryCluster.by(INDEX.refers, keyOf(acl)).map(keyOf),
  );
  const admitting = [...appliedUsers]
    .filter(([cluster, { userNames }]) => {
      return cluster.startsWith(`${namespace}/`) && userNames.includes(name);
    })
    .map(([cluster]) => cluster);
  return [...new Set([...naming, ...admitting])];
}

/**
 * Parses a Holdfast resource and fills in defaults, or returns the validation errors. Fields of a newer CRD are
 * ignored.
 */
export function parsed<K extends Kind>(kind: K, object: KubeObject): Parsed<ResourceOf[K]> {
  return parseManifest(kind, object, { unknownFields: 'ignore' });
}
