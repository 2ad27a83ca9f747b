/**
 * Defines the names that derive from a MemoryCluster: objects, ports, labels, annotations, host names and paths. Users
 * and other programs rely on these names, so they can be added but never changed.
 */

/** The names of a member's ports. The number of the client port is `spec.port`. */
export const PORT_NAMES = {
  client: 'tcp-redis',
  peer: 'tcp-peer',
  heartbeat: 'tcp-pulse',
  sentinel: 'tcp-sentinel',
  metrics: 'http-metrics',
  admin: 'tls-admin',
} as const;
export const PEER_PORT = 16379;
/** The node's default. It is not passed as an argument, so that introducing this port did not restart any pod. */
export const HEARTBEAT_PORT = 16380;
/** Also the node's default. */
export const SENTINEL_PORT = 26379;
export const METRICS_PORT = 9121;
export const ADMIN_PORT = 9443;

/** Returns the port on which data members accept clients from outside Kubernetes. */
export function externalPort(clientPort: number): number {
  return clientPort === 6380 ? 6381 : 6380;
}

/** The value of {@link LABELS.name} on backup jobs. */
export const BACKUP_JOB_APP = 'holdfast-courier';

/** The names of Holdfast's containers. Admission may add others to a pod, at any position. */
export const CONTAINERS = {
  member: 'holdfast',
  backupJob: 'courier',
  archiver: 'archiver',
  replicator: 'replicator',
} as const;

export const LABELS = {
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
  cluster: 'holdfast.dev/cluster',
  shard: 'holdfast.dev/shard',
  member: 'holdfast.dev/member',
  /** Patched onto pods; only the selector of `<cluster>-primary` uses it. */
  role: 'holdfast.dev/role',
  /** `true` on the Services of `spec.external`. */
  external: 'holdfast.dev/external',
  /** On backup job pods: the name of their Job. */
  backupJob: 'holdfast.dev/courier',
  /** On backup job pods: the cluster whose members accept their connections. */
  backupJobOf: 'holdfast.dev/courier-of',
  /** On the pod of an archiver: its cluster. */
  archiver: 'holdfast.dev/archiver',
  /** On the pod of a replicator: its cluster. */
  replicator: 'holdfast.dev/replicator',
  /** On a placeholder pod: its cluster. */
  placeholder: 'holdfast.dev/placeholder',
  /** On Snapshots that the operator creates: `automated` or `final`. */
  source: 'holdfast.dev/source',
  /** On a shard's bootstrap record that was recreated from adopted volumes. */
  adopted: 'holdfast.dev/adopted',
  /** `true` on the remaining objects of a removed member or shard; `soon` on a shard that is about to be removed. */
  retired: 'holdfast.dev/retired',
} as const;

export const ANNOTATIONS = {
  /** On pods: a hash of the inputs of their template. */
  specHash: 'holdfast.dev/spec-hash',
  /** On the pod templates of members: the image that the operator chose. It survives an edit and a restore. */
  image: 'holdfast.dev/image',
  /** On pods: identifies the newest certificates. A change makes the kubelet update the mounted Secrets. */
  certificates: 'holdfast.dev/certificates',
  /** On the Jobs of backup jobs: a hash of the settings of their pod. */
  podHash: 'holdfast.dev/pod-hash',
  /** On claims: the cluster and member that own the data, and the zone of the volume. */
  clusterId: 'holdfast.dev/cluster-id',
  memberId: 'holdfast.dev/member-id',
  zone: 'holdfast.dev/zone',
  /** On a retired claim: the zone to which its member moves. */
  nextZone: 'holdfast.dev/next-zone',
  /** On claims: `true` until its member reports that the volume belongs to a shard. */
  empty: 'holdfast.dev/empty',
  /** On a claim: the StorageClass that the spec named when the claim was created. */
  storageClass: 'holdfast.dev/storage-class',
  /** On claims: the fingerprints of the encryption keys that the files need. */
  keys: 'holdfast.dev/keys',
  /** On the claims of the first shard: the names of the removed shards, in case their records are lost. */
  removedShards: 'holdfast.dev/removed-shards',
  /** On Snapshots that the operator creates: the UID of their MemoryCluster. */
  clusterUid: 'holdfast.dev/cluster-uid',
  /** On complete Snapshots: the part of the status that identifies the backup, as JSON. */
  backup: 'holdfast.dev/backup',
  /** On backup jobs: the object that the job runs for, as `Kind/name`. */
  sentBy: 'holdfast.dev/sent-by',
  /** On a backup job's pod that the operator stopped: the error of that attempt. */
  stopped: 'holdfast.dev/stopped',
  /** On the bootstrap record of an empty shard: when its removal began to wait for the archiver. */
  retiredAt: 'holdfast.dev/retired-at',
  /** On a pod template, from `kubectl rollout restart`. The operator restarts a pod that has another value. */
  restartedAt: 'kubectl.kubernetes.io/restartedAt',
  /** On pods: the container that `kubectl logs` and `kubectl exec` select. */
  defaultContainer: 'kubectl.kubernetes.io/default-container',
  /** With the value {@link MANAGED_BY_GATEWAY}, the AWS gateway may change the object. */
  managedBy: 'holdfast.dev/managed-by',
  /** The object's AWS tags, as JSON. */
  awsTags: 'holdfast.dev/aws-tags',
  /** The ID of the AWS call that created the object, by which the gateway recognizes a retry. */
  awsInvocation: 'holdfast.dev/aws-invocation',
  /** On Snapshots: the configuration of the cluster, as JSON. */
  awsConfiguration: 'holdfast.dev/aws-configuration',
} as const;

export const MANAGED_BY_GATEWAY = 'gateway';

/** Returns the audience that a ServiceAccount token needs to log in to the cluster. */
export function tokenAudience(namespace: string, cluster: string): string {
  return `holdfast.dev/${namespace}/${cluster}`;
}

/** MemoryCluster annotations that request an operation. The value is `<argument>@<token>`; each token runs once. */
export const COMMANDS = [
  'failover',
  'restart',
  'rebuild',
  'apply-now',
  'rotate-ca',
  'rotate-password',
  'revoke-password',
  'unsafe-recover',
  'promote',
  'demote',
] as const;

export const FINALIZERS = {
  deletionProtection: 'holdfast.dev/deletion-protection',
  finalSnapshot: 'holdfast.dev/final-snapshot',
  archive: 'holdfast.dev/archive',
  claims: 'holdfast.dev/claims',
  objectStore: 'holdfast.dev/object-store',
} as const;

/** `app.kubernetes.io/name` of the members and of the operator. */
export const APP_NAME = 'holdfast';
export const OPERATOR_NAME = 'holdfast-operator';

/** The Service for clients; also the name of the NetworkPolicy and the ServiceAccount. */
export function clientServiceName(cluster: string): string {
  return cluster;
}

/** The headless Service that gives each member its host name. */
export function nodesServiceName(cluster: string): string {
  return `${cluster}-nodes`;
}

/** The Service that selects the primary of a single-shard cluster. */
export function primaryServiceName(cluster: string): string {
  return `${cluster}-primary`;
}

/** The Service of one data member. Its address does not change when the pod is recreated. */
export function memberServiceName(member: string): string {
  return member;
}

/** The Service through which clients outside Kubernetes reach a data member or, by the cluster's name, any of them. */
export function externalServiceName(memberOrCluster: string): string {
  return `${memberOrCluster}-external`;
}

export function podName(member: string): string {
  return `${member}-0`;
}

/** @param generation starts at 1 and increases each time that the member is rebuilt. */
export function claimName(member: string, generation: number): string {
  return `${member}-${generation}`;
}

/** Parses the generation from a claim name. Returns undefined if the claim does not belong to `member`. */
export function claimGeneration(member: string, claim: string): number | undefined {
  const rest = claim.startsWith(`${member}-`) ? claim.slice(member.length + 1) : '';
  return /^[1-9][0-9]{0,8}$/.test(rest) ? Number(rest) : undefined;
}

/** The Secret with the certificate that is presented to clients. */
export function servingSecretName(cluster: string): string {
  return `${cluster}-tls`;
}

/** The cert-manager Certificate of a cluster with `tls.issuerRef`, and the Secret that cert-manager writes. */
export function issuedSecretName(cluster: string): string {
  return `${cluster}-tls-issued`;
}

export function caSecretName(cluster: string, ca: 'client' | 'peer'): string {
  return `${cluster}-${ca}-ca`;
}

export function peerTlsSecretName(cluster: string, member: string): string {
  return `${cluster}-peer-tls-${member}`;
}

/** The Secret with the connection details for applications, including the password of `user` if it is generated. */
export function connectionSecretName(cluster: string, user = 'default'): string {
  return user === 'default' ? `${cluster}-connection` : `${cluster}-connection-${user}`;
}

/** The Secret in which the operator keeps the passwords that it has generated for a cluster. */
export function passwordsSecretName(cluster: string): string {
  return `${cluster}-generated-passwords`;
}

export function caConfigMapName(cluster: string): string {
  return `${cluster}-ca`;
}

/** The ConfigMap with the desired assignment of slots to shards. */
export function slotsConfigMapName(cluster: string): string {
  return `${cluster}-slots`;
}

/** The ConfigMap with the shard's bootstrap record. Creating it forms the shard. */
export function identityConfigMapName(cluster: string, shard: string): string {
  return `${cluster}-${shard}-identity`;
}

export function disruptionBudgetName(cluster: string, shard: string): string {
  return `${cluster}-${shard}`;
}

/** The programs that run beside a cluster's members, each as a Deployment. */
export type Companion = 'archiver' | 'replicator';

/** A companion's Deployment, its claim, and the Secret with its configuration and certificate. */
export function companionName(cluster: string, companion: Companion): string {
  return `${cluster}-${companion}`;
}

export function archiverName(cluster: string): string {
  return companionName(cluster, 'archiver');
}

/** The key of the configuration in a companion's Secret. */
export const COMPANION_CONFIG_FILE = 'config.json';

/** A companion's NetworkPolicy. The dot keeps it apart from the policy of a cluster named `<cluster>-archiver`. */
export function companionPolicyName(cluster: string, companion: Companion): string {
  return `${cluster}.${companion}`;
}

/** The tasks that a backup job can run. */
export type BackupTaskKind =
  'backup' | 'copy' | 'verify' | 'export' | 'remove' | 'plan' | 'replay' | 'restore';

/**
 * Returns the name of a backup job's Job, Secret and NetworkPolicy. The name is stable across reconciles of the owning
 * object, but differs for a new object with the same name. Kubernetes uses it as a pod label, which limits its length.
 */
export function backupJobName(owner: string, task: BackupTaskKind, uid: string): string {
  const head = owner.slice(0, 40).replaceAll('.', '-').replace(/-+$/, '');
  return `${head}-${task}-${uid.replaceAll('-', '').slice(0, 8)}`;
}

/** Returns the name of the backup job that restores a backup into a new cluster. */
export function restoreJobName({
  name,
  uid,
}: {
  readonly name: string;
  readonly uid: string;
}): string {
  return backupJobName(name, 'restore', uid);
}

/** Identifies a cluster in DNS. `clusterDomain` is the Kubernetes cluster domain, such as cluster.local. */
export interface ClusterDnsScope {
  readonly name: string;
  readonly namespace: string;
  readonly clusterDomain: string;
}

export function serviceHost(service: string, scope: Omit<ClusterDnsScope, 'name'>): string {
  return `${service}.${scope.namespace}.svc.${scope.clusterDomain}`;
}

/** Returns the host name of the client endpoint. */
export function clientHost(scope: ClusterDnsScope): string {
  return serviceHost(clientServiceName(scope.name), scope);
}

/** Returns the host name that clients use for a member that has its own Service. */
export function memberServiceHost(scope: ClusterDnsScope, member: string): string {
  return serviceHost(memberServiceName(member), scope);
}

/** Returns the host name of a member's pod, which other members connect to. */
export function memberHost(scope: ClusterDnsScope, member: string): string {
  return `${podName(member)}.${serviceHost(nodesServiceName(scope.name), scope)}`;
}

/** Above this number of data members, short names are omitted, because every full TLS handshake sends all names. */
const MAX_SHORT_NAMES = 60;
/** The names that a client uses with `kubectl port-forward`. */
const FORWARDED = ['localhost', '127.0.0.1', '::1'];

/** The properties of a member that determine its DNS names. */
interface NamedMember {
  readonly name: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
}

/**
 * Returns the DNS names and IP addresses of the server certificate: the Services and every data member, in all short
 * forms. `*.shop-nodes` cannot be used, because OpenSSL and Node require two dots after a wildcard. The namespace-local
 * names of the members are therefore listed individually.
 */
export function servingNames(
  scope: ClusterDnsScope,
  members: readonly NamedMember[],
): readonly string[] {
  const { name, namespace, clusterDomain } = scope;
  const data = members.filter(({ kind }) => kind === 'data');
  const services = [clientServiceName(name), primaryServiceName(name)];
  const parents = [...services, `*.${nodesServiceName(name)}`];
  return [
    ...services,
    ...(data.length > MAX_SHORT_NAMES
      ? []
      : data.flatMap((member) => {
          const service = memberServiceName(member.name);
          const pod = `${podName(member.name)}.${nodesServiceName(name)}`;
          return [pod, service, `${service}.${namespace}`, `${service}.${namespace}.svc`];
        })),
    ...parents.flatMap((host) => [
      `${host}.${namespace}`,
      `${host}.${namespace}.svc`,
      `${host}.${namespace}.svc.${clusterDomain}`,
    ]),
    ...memberDnsNames(scope, members),
    ...FORWARDED,
  ];
}

/** Java rejects a certificate larger than 32 KiB, and the certificate is sent on every new connection. */
const MAX_MEMBER_NAMES_BYTES = 24 * 1024;

/**
 * Returns the host names of the data members' Services for the server certificate, or none if they would make it too
 * large. In that case, clients reach members by their pod host names.
 */
export function memberDnsNames(
  scope: ClusterDnsScope,
  members: readonly NamedMember[],
): readonly string[] {
  const names = members
    .filter(({ kind }) => kind === 'data')
    .map(({ name }) => memberServiceHost(scope, name));
  const bytes = names.reduce((sum, name) => sum + name.length, 0);
  return bytes > MAX_MEMBER_NAMES_BYTES ? [] : names;
}

/** Returns the DNS names of a member's certificate for peer and admin connections. */
export function peerDnsNames(
  scope: ClusterDnsScope,
  member: Pick<NamedMember, 'name'>,
): readonly string[] {
  return [podName(member.name), memberHost(scope, member.name)];
}

/** Paths inside the container. */
export const PATHS = {
  entry: '/holdfast/dist/node/main.js',
  backupJobEntry: '/holdfast/dist/backup/main.js',
  archiverEntry: '/holdfast/dist/backup/archiver/main.js',
  replicatorEntry: '/holdfast/dist/replicator/main.js',
  data: '/data',
  tier: '/tier',
  clientTls: '/tls/client',
  peerTls: '/tls/peer',
  encryption: '/encryption',
  temporary: '/tmp',
  /** Mounts of a backup job: its task and certificate, the backup volume, and the CA of the object store. */
  task: '/errand',
  backups: '/backups',
  storeCa: '/tls/store',
  /** The parent of the same mounts for the source location of a copy. */
  source: '/source',
  /** Mounts of a replicator: its spool, and the Secret of a Redis source. */
  spool: '/spool',
  redisSecret: '/redis',
} as const;
