/**
 * A courier: the Job that carries files between the members of a cluster and the place of its backups, the Secret with
 * its task and its certificate, and the NetworkPolicy that lets it reach these and lets nobody reach it. Kubernetes
 * starts it again when it fails or its node is lost, with growing pauses, a few times. Its pods pass Pod Security
 * `restricted`.
 */
import type { ClusterAccess, ShardAccess, Task } from '#backup/catalog/task.ts';
import type { BackupPlace } from '#api/backups.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { API_VERSION } from '#api/kinds.ts';
import type { ObjectMeta, OwnerReference } from '#api/object.ts';
import { contentHash } from './content-hash.ts';
import { placeParts } from './backup-location.ts';
import { clusterSelector, withoutEmpty } from './manifest.ts';
import type { Manifest, ManifestMetadata } from './manifest.ts';
import { ADMIN_PORT, ANNOTATIONS, LABELS, memberHost, OPERATOR_NAME, PATHS } from '#api/names.ts';
import { CONTAINER_SECURITY, mount, podSecurity, secretVolume } from './pod-parts.ts';
import { encoded } from './secrets.ts';
import type { PemIdentity } from './secrets.ts';

const COURIER_APP = 'holdfast-courier';
/** Starts after the first. The pauses between them grow from 10 s on. */
const MORE_STARTS = 4;
/** The certificate lives longer. */
const MOST_SECONDS = 86_400;
/** It takes up to 240 MiB: for the process, and a few pieces of files on their way. */
const BASE_MIB = 384;
/** A restore fills the seeds of all shards side by side, each by pieces of 4 MiB. */
const SHARD_MIB = 8;
/** For pieces of what comes while others go. */
const SECOND_STORE_MIB = 128;
/** A value is copied while it grows. */
const HELD_COPIES = 3;
const MOST_HELD_MIB = 4096;
const TASK_FILE = 'task.json';
/** Of DNS; behind its Service some clusters use the second. */
const DNS_PORTS = [53, 5353];

/** What a pod needs to run where the cluster's own pods run. */
export type Surroundings = Pick<MemoryClusterSpec, 'imagePullSecrets' | 'scheduling'>;

export interface CourierOrder {
  /** Of all its objects. */
  readonly name: string;
  readonly namespace: string;
  /** Whoever sends it, and waits. */
  readonly sender: OwnerReference;
  readonly task: Task;
  readonly backups: BackupPlace;
  /** Where the backup lies that it copies; absent: it copies none. */
  readonly source?: BackupPlace;
  /** The largest value that it may have to hold whole; absent: it holds none. */
  readonly heldBytes?: number;
  /** The cluster whose members it visits, and how these know it; null when it visits none. */
  readonly visits: { readonly cluster: string; readonly identity: PemIdentity } | null;
  readonly image: string;
  readonly surroundings: Surroundings | null;
  readonly userId: number | null;
}

/** Tells whether a courier that is there was told the same, at whatever time. */
export function errandHash(task: Task): string {
  return contentHash(task.task === 'restore' ? { ...task, nowMs: 0 } : task);
}

/** What it makes goes when it goes. */
export function senderReference(
  kind: 'Snapshot' | 'MemoryCluster',
  { name, uid = '' }: Pick<ObjectMeta, 'name' | 'uid'>,
): OwnerReference {
  return { apiVersion: API_VERSION, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

/** In the order in which they are made. */
export function courierObjects(order: CourierOrder): readonly Manifest[] {
  return [taskSecret(order), courierPolicy(order), job(order)];
}

export interface ClusterPlace {
  readonly name: string;
  readonly namespace: string;
  readonly clusterDomain: string;
  readonly clusterId: string;
}

type KnownShard = Omit<ShardAccess, 'members'> & {
  readonly members: readonly {
    readonly name: string;
    readonly memberId: string;
    readonly kind: 'data' | 'log';
  }[];
};

/** How a courier finds the members of a cluster. */
export function clusterAccess(place: ClusterPlace, shards: readonly KnownShard[]): ClusterAccess {
  const { name, namespace, clusterId } = place;
  return {
    name,
    namespace,
    clusterId,
    shards: shards.map((shard) => ({
      name: shard.name,
      slots: shard.slots,
      members: shard.members.map((member) => ({
        name: member.name,
        memberId: member.memberId,
        kind: member.kind,
        host: memberHost(place, member.name),
        adminPort: ADMIN_PORT,
      })),
    })),
    tlsDir: PATHS.errand,
  };
}

function metadata({ name, namespace, sender }: CourierOrder): ManifestMetadata {
  const labels = { [LABELS.name]: COURIER_APP, [LABELS.managedBy]: OPERATOR_NAME };
  return {
    name,
    namespace,
    labels: { ...labels, [LABELS.courier]: name },
    ownerReferences: [sender],
  };
}

function taskSecret(order: CourierOrder): Manifest {
  const { certificate = '', key = '', ca = '' } = order.visits?.identity ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: metadata(order),
    type: 'Opaque',
    data: encoded({
      [TASK_FILE]: JSON.stringify(order.task),
      ...(order.visits === null ? {} : { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': ca }),
    }),
  };
}

/** A store may be anywhere, and so may whoever vouches for an identity; a volume needs nobody. */
function courierPolicy(order: CourierOrder): Manifest {
  const { name, visits, backups, source } = order;
  const dns = DNS_PORTS.flatMap((port) => ['UDP', 'TCP'].map((protocol) => ({ port, protocol })));
  const members =
    visits === null
      ? []
      : [
          {
            ports: [{ port: ADMIN_PORT, protocol: 'TCP' }],
            to: [{ podSelector: { matchLabels: clusterSelector(visits.cluster) } }],
          },
        ];
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: metadata(order),
    spec: {
      podSelector: { matchLabels: { [LABELS.courier]: name } },
      policyTypes: ['Ingress', 'Egress'],
      egress: (backups.s3 ?? source?.s3) === undefined ? [{ ports: dns }, ...members] : [{}],
    },
  };
}

function job(order: CourierOrder): Manifest {
  const { name, visits, sender } = order;
  const { labels, ...rest } = metadata(order);
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { labels, ...rest, annotations: { [ANNOTATIONS.specHash]: errandHash(order.task) } },
    spec: {
      backoffLimit: MORE_STARTS,
      activeDeadlineSeconds: MOST_SECONDS,
      // A drained node is nobody's failure.
      podFailurePolicy: {
        rules: [
          { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
        ],
      },
      template: {
        metadata: {
          labels: {
            ...labels,
            [LABELS.courier]: name,
            ...(visits === null ? {} : { [LABELS.courierOf]: visits.cluster }),
          },
          annotations: { [ANNOTATIONS.sentBy]: `${sender.kind}/${sender.name}` },
        },
        spec: podSpec(order),
      },
    },
  };
}

function podSpec(order: CourierOrder): object {
  const { name, backups, source, image, surroundings, userId } = order;
  const scheduling = surroundings?.scheduling;
  const places =
    source === undefined
      ? [placeParts(backups, 'only')]
      : [placeParts(backups, 'target'), placeParts(source, 'source')];
  return {
    restartPolicy: 'Never',
    ...withoutEmpty({ serviceAccountName: identitiesOf(order)[0] }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 10,
    securityContext: podSecurity(userId),
    ...withoutEmpty({
      imagePullSecrets: surroundings?.imagePullSecrets.filter((secret) => secret.name !== ''),
      nodeSelector: scheduling?.nodeSelector,
      tolerations: scheduling?.tolerations.map(withoutEmpty),
    }),
    containers: [
      {
        name: 'courier',
        image,
        imagePullPolicy: 'IfNotPresent',
        args: [PATHS.courierEntry, `${PATHS.errand}/${TASK_FILE}`],
        ...withoutEmpty({ env: places.flatMap(({ environment }) => environment) }),
        resources: resourcesFor(order),
        securityContext: CONTAINER_SECURITY,
        // What a courier says that ends before its first word.
        terminationMessagePolicy: 'FallbackToLogsOnError',
        volumeMounts: [
          mount('errand', PATHS.errand, true),
          mount('temporary', PATHS.temporary, false),
          ...places.flatMap(({ mounts }) => mounts),
        ],
      },
    ],
    volumes: [
      secretVolume('errand', name),
      { name: 'temporary', emptyDir: { sizeLimit: '64Mi' } },
      ...places.flatMap(({ volumes }) => volumes),
    ],
  };
}

/**
 * The ServiceAccounts by which the stores know the courier, each once. A pod has one of them: where there are two, one
 * of the places has to have keys.
 */
export function identitiesOf({
  backups,
  source,
}: Pick<CourierOrder, 'backups' | 'source'>): readonly string[] {
  if (source === undefined) return [backups.s3?.serviceAccountName ?? ''];
  const names = [backups, source].flatMap(({ s3 }) =>
    s3 === undefined || s3.secretName !== '' || s3.serviceAccountName === ''
      ? []
      : [s3.serviceAccountName],
  );
  return [...new Set(names)];
}

function resourcesFor({ task, source, heldBytes = 0 }: CourierOrder): object {
  const shards = task.task === 'restore' ? task.cluster.shards.length : 0;
  const heldMib = Math.min(MOST_HELD_MIB, Math.ceil((HELD_COPIES * heldBytes) / 2 ** 20));
  const secondMib = source === undefined ? 0 : SECOND_STORE_MIB;
  const limit = `${BASE_MIB + secondMib + shards * SHARD_MIB + heldMib}Mi`;
  return { requests: { cpu: '50m', memory: '128Mi' }, limits: { memory: limit } };
}
