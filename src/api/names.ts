/**
 * The names of everything that is made from a MemoryCluster: objects, ports, labels, annotations, host
 * names, paths. They are an interface that users and other programs rely on: never changed, only added.
 */

/** Name and number of each port of a member; the client port's number is `spec.port`. */
export const PORT_NAMES = {
  client: 'tcp-redis',
  peer: 'tcp-peer',
  pulse: 'tcp-pulse',
  sentinel: 'tcp-sentinel',
  metrics: 'http-metrics',
  admin: 'tls-admin',
} as const;
export const PEER_PORT = 16379;
/** The node's default: members are not told, so that this port restarted no pod when it came. */
export const PULSE_PORT = 16380;
/** The node's default, too. */
export const SENTINEL_PORT = 26379;
export const METRICS_PORT = 9121;
export const ADMIN_PORT = 9443;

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
  /** On couriers: the Job that they are of. */
  courier: 'holdfast.dev/courier',
  /** On couriers: the cluster whose members admit them. */
  courierOf: 'holdfast.dev/courier-of',
  /** On Snapshots: `automated` or `final`, when the operator has made them. */
  source: 'holdfast.dev/source',
  /** On the record of a shard that was given back to its volumes. */
  adopted: 'holdfast.dev/adopted',
  /** On what stays of a member or a shard that was taken away: `true`; of a shard that is about to be: `soon`. */
  retired: 'holdfast.dev/retired',
} as const;

export const ANNOTATIONS = {
  /** On pods: the inputs that their template was made from. */
  specHash: 'holdfast.dev/spec-hash',
  /** On claims: whose data they hold and where they are. */
  clusterId: 'holdfast.dev/cluster-id',
  memberId: 'holdfast.dev/member-id',
  zone: 'holdfast.dev/zone',
  /** On Snapshots that the operator creates: the UID of their MemoryCluster. */
  clusterUid: 'holdfast.dev/cluster-uid',
  /** On couriers: who waits for them, as `Kind/name`. */
  sentBy: 'holdfast.dev/sent-by',
} as const;

/** Annotations of a MemoryCluster that give a command: `<argument>@<token>`, run once for each token. */
export const COMMANDS = [
  'failover',
  'restart',
  'rebuild',
  'apply-now',
  'rotate-ca',
  'unsafe-recover',
] as const;

export const FINALIZERS = {
  deletionProtection: 'holdfast.dev/deletion-protection',
  finalSnapshot: 'holdfast.dev/final-snapshot',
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

/** The Service of the primary, where there is one shard. */
export function primaryServiceName(cluster: string): string {
  return `${cluster}-primary`;
}

/** The Service of one data member: its address stays when the pod is made again. */
export function memberServiceName(member: string): string {
  return member;
}

export function podName(member: string): string {
  return `${member}-0`;
}

/** @param generation from 1; a rebuilt member gets the next one */
export function claimName(member: string, generation: number): string {
  return `${member}-${generation}`;
}

/** The generation in the name of a claim of `member`; undefined when it is no claim of it. */
export function claimGeneration(member: string, claim: string): number | undefined {
  const rest = claim.startsWith(`${member}-`) ? claim.slice(member.length + 1) : '';
  return /^[1-9][0-9]{0,8}$/.test(rest) ? Number(rest) : undefined;
}

/** The certificate that clients see. */
export function servingSecretName(cluster: string): string {
  return `${cluster}-tls`;
}

export function caSecretName(cluster: string, ca: 'client' | 'peer'): string {
  return `${cluster}-${ca}-ca`;
}

export function peerTlsSecretName(cluster: string, member: string): string {
  return `${cluster}-peer-tls-${member}`;
}

/** What a program needs to connect; no password. */
export function connectionSecretName(cluster: string): string {
  return `${cluster}-connection`;
}

export function caConfigMapName(cluster: string): string {
  return `${cluster}-ca`;
}

/** Which shard is to have which slots. */
export function slotsConfigMapName(cluster: string): string {
  return `${cluster}-slots`;
}

/** The record whose creation decides that a shard is formed. */
export function identityConfigMapName(cluster: string, shard: string): string {
  return `${cluster}-${shard}-identity`;
}

export function disruptionBudgetName(cluster: string, shard: string): string {
  return `${cluster}-${shard}`;
}

/** What a courier can be sent for. */
export type Errand = 'backup' | 'copy' | 'verify' | 'export' | 'remove' | 'restore';

/**
 * The name of a courier's Job, Secret and NetworkPolicy: the same for each look at the object that sends it, another
 * for an object that has taken its name. Kubernetes labels pods with it.
 */
export function courierName(sender: string, errand: Errand, uid: string): string {
  const head = sender.slice(0, 40).replaceAll('.', '-').replace(/-+$/, '');
  return `${head}-${errand}-${uid.replaceAll('-', '').slice(0, 8)}`;
}

/** Who brings a new cluster the backup that it begins with. */
export function restoreCourier({
  name,
  uid,
}: {
  readonly name: string;
  readonly uid: string;
}): string {
  return courierName(name, 'restore', uid);
}

/** Where a cluster lives; `clusterDomain` is that of Kubernetes, such as cluster.local. */
export interface Place {
  readonly name: string;
  readonly namespace: string;
  readonly clusterDomain: string;
}

export function serviceHost(service: string, place: Omit<Place, 'name'>): string {
  return `${service}.${place.namespace}.svc.${place.clusterDomain}`;
}

/** The endpoint that clients are given. */
export function clientHost(place: Place): string {
  return serviceHost(clientServiceName(place.name), place);
}

/** Where clients find a member that has a Service of its own. */
export function memberServiceHost(place: Place, member: string): string {
  return serviceHost(memberServiceName(member), place);
}

/** The host name of a member's pod, by which members find each other. */
export function memberHost(place: Place, member: string): string {
  return `${podName(member)}.${serviceHost(nodesServiceName(place.name), place)}`;
}

/** Each full handshake carries all names of the certificate, so those of more members are left out. */
const MOST_SHORT_NAMES = 60;
/** What a client sees at its end of `kubectl port-forward`. */
const FORWARDED = ['localhost', '127.0.0.1', '::1'];

/** The part of a member that decides its DNS names. */
interface NamedMember {
  readonly name: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
}

/**
 * The names of the certificate that clients see, addresses among them: the Services and every data member, in all
 * short forms. `*.shop-nodes` is no such name: OpenSSL and Node want two dots behind a star. So what members are
 * called inside of their namespace stands there one by one.
 */
export function servingNames(place: Place, members: readonly NamedMember[]): readonly string[] {
  const { name, namespace, clusterDomain } = place;
  const data = members.filter(({ kind }) => kind === 'data');
  const services = [clientServiceName(name), primaryServiceName(name)];
  const parents = [...services, `*.${nodesServiceName(name)}`];
  return [
    ...services,
    ...(data.length > MOST_SHORT_NAMES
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
    ...memberDnsNames(place, members),
    ...FORWARDED,
  ];
}

/** Java refuses a certificate of more than 32 KiB, and every connection that is opened carries it. */
const MAX_MEMBER_NAMES_BYTES = 24 * 1024;

/**
 * The names of the data members' Services, for the certificate that clients see; none where they would make it too
 * large. Clients of such a cluster find members by the names of their pods.
 */
export function memberDnsNames(place: Place, members: readonly NamedMember[]): readonly string[] {
  const names = members
    .filter(({ kind }) => kind === 'data')
    .map(({ name }) => memberServiceHost(place, name));
  const bytes = names.reduce((sum, name) => sum + name.length, 0);
  return bytes > MAX_MEMBER_NAMES_BYTES ? [] : names;
}

/** The DNS names of the certificate of a member on peer and admin links. */
export function peerDnsNames(place: Place, member: Pick<NamedMember, 'name'>): readonly string[] {
  return [podName(member.name), memberHost(place, member.name)];
}

/** Paths inside the container. */
export const PATHS = {
  entry: '/holdfast/src/node/main.ts',
  courierEntry: '/holdfast/src/backup/main.ts',
  data: '/data',
  clientTls: '/tls/client',
  peerTls: '/tls/peer',
  encryption: '/encryption',
  temporary: '/tmp',
  /** Of a courier: its task and certificate, the volume for backups, the CA of a store. */
  errand: '/errand',
  backups: '/backups',
  storeCa: '/tls/store',
  /** Below it the same of the place that a copy is taken from. */
  source: '/source',
} as const;
