/** What every controller works with: the API server, the caches, members, metrics, and each other. */
import type { Kind, ResourceOf } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { Applier } from '#kube/apply.ts';
import type { Cache } from '#kube/cache.ts';
import type { KubeClient } from '#kube/client.ts';
import type { KindName } from '#kube/kinds.ts';
import type { Metrics } from '#operator/runtime/metrics.ts';
import { keyOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { OperatorLog } from '#operator/runtime/operator-process.ts';
import type { Recorder } from '#operator/runtime/recorder.ts';
import type { SecretReader } from './secrets.ts';

/** Kinds that are watched; Secrets and Nodes are not. */
export const WATCHED = [
  'MemoryCluster',
  'User',
  'ACL',
  'Snapshot',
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

export interface World {
  readonly client: KubeClient;
  readonly applier: Applier;
  readonly recorder: Recorder;
  readonly metrics: Metrics;
  readonly log: OperatorLog;
  readonly caches: Readonly<Record<WatchedKind, Cache>>;
  readonly secrets: SecretReader;
  /** Has `kind`'s controller look at the object soon. */
  readonly enqueue: (kind: Kind, key: string) => void;
  /** Cluster key → the users in force there, as the cluster's controller last saw them. */
  readonly usersInForce: Map<string, UsersInForce>;
}

export interface UsersInForce {
  readonly aclName: string;
  /** Applied by every member. */
  readonly applied: boolean;
  readonly userNames: readonly string[];
  /** Users that members leave out: a member's name and why, by the user's name. */
  readonly refused: Readonly<Record<string, string>>;
}

/** The names of indexes on the caches. */
export const INDEX = {
  /** Objects of a cluster: `namespace/cluster`, by label. */
  cluster: 'cluster',
  /** ACLs by the users, MemoryClusters by the ACL, Snapshots by the cluster that they name: `namespace/name`. */
  refers: 'refers',
  /** Pods of couriers by their Job: `namespace/name`. */
  courier: 'courier',
} as const;

/** The clusters that a User matters to: their ACL names it, or they admit it though their ACL is gone. */
export function clustersOfUser(
  { caches, usersInForce }: Pick<World, 'caches' | 'usersInForce'>,
  key: string,
): readonly string[] {
  const slash = key.indexOf('/');
  const [namespace, name] = [key.slice(0, slash), key.slice(slash + 1)];
  const naming = caches.ACL.by(INDEX.refers, key).flatMap((acl) =>
    caches.MemoryCluster.by(INDEX.refers, keyOf(acl)).map(keyOf),
  );
  const admitting = [...usersInForce]
    .filter(([cluster, { userNames }]) => {
      return cluster.startsWith(`${namespace}/`) && userNames.includes(name);
    })
    .map(([cluster]) => cluster);
  return [...new Set([...naming, ...admitting])];
}

/** An object of ours with defaults filled in, or what is wrong with it. A newer CRD's fields are ignored. */
export function parsed<K extends Kind>(kind: K, object: KubeObject): Parsed<ResourceOf[K]> {
  return parseManifest(kind, object, { unknownFields: 'ignore' });
}
