/** Declares the interface between the gateway and the platform that runs the clusters: Kubernetes or local mode. */
import type { BackupLocation } from '#api/backups.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import type { NodeTypes } from '#control/resources/memory.ts';
import type { AccessKey, Caller } from './auth/identity.ts';

/** The chart values that give AWS identifiers a meaning. */
export interface ChartTables {
  readonly nodeTypes: NodeTypes;
  /** The zone of each subnet ID. */
  readonly subnets: Readonly<Record<string, string>>;
  readonly securityGroupIds: readonly string[];
}

export interface Backend {
  /** Null in local mode, which accepts every node type, subnet and security group, and ignores them. */
  readonly tables: ChartTables | null;
  /** The default backup location. */
  readonly backups: BackupLocation | null;
  /** `spec.storage.reclaimPolicy` of new clusters. */
  readonly reclaimPolicy: 'Retain' | 'Delete';
  /** Returns the objects as the caller may access them. The gateway has no other access and no cache. */
  storeFor(caller: Caller): ObjectStore;
  listEvents(caller: Caller): Promise<readonly KubeObject[]>;
  /** Returns a permanent access key. */
  accessKey(id: string): AccessKey | null;
  /** Returns the secret from which temporary credentials are derived. */
  sessionSecret(): string;
  /** Returns the subject of a valid token for the gateway's audience, or null. */
  reviewToken(token: string): Promise<string | null>;
  /** Returns the host name of a data member for clients, or null if the member's status has its address. */
  clientHost(namespace: string, member: string): string | null;
  metricsAddress(namespace: string, cluster: string, member: string): Address | null;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}
