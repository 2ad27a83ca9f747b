/** Declares what front ends need from the platform that runs the clusters: Kubernetes or local mode. */
import type { Duplex } from 'node:stream';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';

/** The access to clusters that data operations need. */
export interface DataPlatform {
  /** The objects, as the caller may access them. */
  readonly store: ObjectStore;
  /** Opens a byte stream to the client port of a data member. If the cluster uses TLS, the member is verified. */
  connect(cluster: KubeObject, member: string): Promise<Duplex>;
}
