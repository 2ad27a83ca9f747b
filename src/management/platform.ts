/** Declares what front ends need from the platform that runs the clusters: Kubernetes or local mode. */
import type { Duplex } from 'node:stream';
import type { BackupLocation } from '#api/backups.ts';
import type { KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import type { ObservedCluster } from '#management/model/cluster.ts';
import type { Denials, NamedObject } from '#management/model/permissions.ts';
import type { HistoryQuery, HistoryReport } from '#management/model/recovery/history.ts';
import type { Objects } from './kube.ts';

/** The access to clusters that data operations need. */
export interface DataPlatform {
  /** The objects, as the caller may access them. */
  readonly store: ObjectStore;
  /** Opens a byte stream to the client port of a data member. If the cluster uses TLS, the member is verified. */
  connect(cluster: KubeObject, member: string): Promise<Duplex>;
}

/** The state of the pods and the operator on which a cluster depends. */
export type Infrastructure = Pick<ObservedCluster, 'pods' | 'operator' | 'hidden'>;

export interface Platform extends DataPlatform {
  readonly kind: 'kubernetes' | 'local';
  /** The kubeconfig context, or the data folder. */
  readonly context: string;
  readonly defaultNamespace: string;
  readonly fieldManager: string;
  /** The `spec.backups` to suggest for new clusters, or null if the platform has no location of its own. */
  readonly defaultBackups: BackupLocation | null;
  /** Like `store.create`, but stores nothing. */
  dryRunCreate(object: KubeObject): Promise<KubeObject>;
  /** Like `store.merge`, but stores nothing. */
  dryRunMerge(kind: KindName, namespace: string, name: string, patch: object): Promise<KubeObject>;
  /** Returns the namespaces that are known so far, without waiting for a request. */
  namespaces(): readonly string[];
  denials(namespace: string, object?: NamedObject): Promise<Denials>;
  infrastructure(cluster: KubeObject): Promise<Infrastructure>;
  /** Returns the Events of a namespace, in the form of `events.k8s.io`. */
  events(namespace: string): Promise<readonly KubeObject[]>;
  /** Returns the Prometheus metrics of a member. Rejects if it does not respond within a few seconds. */
  metrics(cluster: KubeObject, member: string): Promise<string>;
  /** Returns the last lines of a member's log, without redaction. */
  log(cluster: KubeObject, member: string, lines: number): Promise<string>;
  /** Searches the cluster's log archive. The cluster ID '' in the query means the cluster's own ID. */
  history(cluster: KubeObject, query: HistoryQuery, signal: AbortSignal): Promise<HistoryReport>;
  /** Returns the path at which clients find the cluster's CA certificate. */
  caFile(cluster: KubeObject): string;
}

export function objectsIn({ store, fieldManager }: Platform, namespace: string): Objects {
  return { client: store, namespace, fieldManager };
}
