/**
 * Builds the objects of a backup job: the Job that transfers files between a cluster's members and a backup location,
 * the Secret with its task and certificate, and the NetworkPolicy that allows those connections and denies all ingress.
 * If the pod fails, Kubernetes retries it a few times with backoff. Its pods pass Pod Security `restricted`.
 */
import type { BackupPods } from '#api/backup-pods.ts';
import type { BackupLocation } from '#api/backups.ts';
import { API_VERSION } from '#api/kinds.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import {
  ADMIN_PORT,
  ANNOTATIONS,
  BACKUP_JOB_APP,
  CONTAINERS,
  LABELS,
  memberHost,
  OPERATOR_NAME,
  PATHS,
} from '#api/names.ts';
import type { ObjectMeta, OwnerReference } from '#api/object.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { addressUnitEnvironment, maxDataBytesLike } from '#protocol/config/address-unit.ts';
import { residentBytesOf } from '#protocol/backup/fit.ts';
import type { ClusterAccess, ShardAccess, Task } from '#protocol/backup/task.ts';
import { ephemeralVolume, TIER_VOLUME, type TierVolume } from '#control/tiering/volume.ts';
import { locationLabels } from './backup-location.ts';
import { backupEgress, backupPodSpec, backupResources } from './backup-pod.ts';
import { contentHash } from './content-hash.ts';
import { withoutEmpty } from './manifest.ts';
import type { Manifest, ManifestMetadata } from './manifest.ts';
import { mount } from './pod-parts.ts';
import { encoded } from './secrets.ts';
import type { PemIdentity } from './secrets.ts';

/** The number of retries. On Kubernetes, the delay between them starts at 10 s and grows. */
export const MAX_RETRIES = 4;
/** The job's deadline. Its certificate is valid for longer. */
const DEADLINE_SECONDS = 86_400;
/** The job uses up to 240 MiB for the process and a few chunks in flight. */
const BASE_MIB = 384;
/** A restore builds the initial snapshots of all shards concurrently, each with a few chunks in memory. */
const SHARD_MIB = 8;
/** A copy job buffers downloads and uploads at the same time. */
const SECOND_STORE_MIB = 128;
/** A value is copied while its buffer grows. */
const HELD_COPIES = 3;
const MAX_HELD_MIB = 4096;
/** A replay accepts keys beyond `maxmemory` by this factor, as a member does. */
const KEYS_TOLERANCE = 1.25;
const TASK_FILE = 'task.json';

export interface BackupJobRequest {
  /** The name of all of the job's objects. */
  readonly name: string;
  readonly namespace: string;
  /** The resource that owns the job and waits for its result. */
  readonly sender: OwnerReference;
  readonly task: Task;
  readonly backups: BackupLocation;
  /** The source location of a copy or a replay; absent for other tasks. */
  readonly source?: BackupLocation;
  /** The size of the largest value that the job may have to hold in memory; absent if it holds none. */
  readonly heldBytes?: number;
  /** The volume for the tier file of a replay; absent without data tiering. */
  readonly tierVolume?: TierVolume;
  /** The cluster whose members the job calls, and its client identity; null if it calls none. */
  readonly visits: { readonly cluster: string; readonly identity: PemIdentity } | null;
  /** The egress rules that reach object stores. If absent, a job that uses a bucket may connect anywhere. */
  readonly storeEgress?: readonly object[] | undefined;
  readonly image: string;
  /** The result of {@link podSettings}. */
  readonly settings?: BackupPods | undefined;
  readonly userId: number | null;
}

/** Hashes a task without its time, to detect whether an existing job has the same task. */
export function taskHash(task: Task): string {
  return contentHash('nowMs' in task ? { ...task, nowMs: 0 } : task);
}

export type PodInputs = Pick<
  BackupJobRequest,
  'backups' | 'source' | 'image' | 'settings' | 'tierVolume'
>;

/** Hashes the settings of the job's pod. A Job is immutable, so it must be replaced before a correction applies. */
export function podHash({ backups, source, image, settings, tierVolume }: PodInputs): string {
  return contentHash({ backups, source, image, settings, ...(tierVolume && { tierVolume }) });
}

/** Returns `spec.backupPods` with the defaults that come from the members; undefined if there are no settings. */
export function podSettings(spec: MemoryClusterSpec): BackupPods | undefined {
  const { backupPods, imagePullSecrets } = spec;
  const { nodeSelector, tolerations } = spec.scheduling;
  const inherited = withoutEmpty({ nodeSelector, tolerations, imagePullSecrets });
  if (backupPods === undefined && Object.keys(inherited).length === 0) return undefined;
  return {
    podMetadata: { labels: {}, annotations: {} },
    resources: { requests: {}, limits: {} },
    env: [],
    ...backupPods,
    imagePullSecrets: backupPods?.imagePullSecrets.length
      ? backupPods.imagePullSecrets
      : imagePullSecrets,
    scheduling: {
      nodeSelector,
      tolerations,
      priorityClassName: '',
      ...withoutEmpty(backupPods?.scheduling ?? {}),
    },
  };
}

/** Returns the owner reference by which the job's objects are deleted with their owner. */
export function senderReference(
  kind: 'Snapshot' | 'MemoryCluster',
  { name, uid = '' }: Pick<ObjectMeta, 'name' | 'uid'>,
): OwnerReference {
  return { apiVersion: API_VERSION, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

/** Returns the objects of a backup job, in creation order. */
export function backupJobObjects(request: BackupJobRequest): readonly Manifest[] {
  return [taskSecret(request), backupJobPolicy(request), job(request)];
}

export interface ClusterAddress {
  readonly name: string;
  readonly namespace: string;
  readonly clusterDomain: string;
  readonly clusterId: string;
}

export type KnownShard = Omit<ShardAccess, 'members'> & {
  readonly members: readonly {
    readonly name: string;
    readonly memberId: string;
    readonly kind: 'data' | 'log';
    /** Replaces the member's host name. */
    readonly address?: string | undefined;
  }[];
};

/** Returns the member addresses for a backup job's task. */
export function clusterAccess(
  cluster: ClusterAddress,
  shards: readonly KnownShard[],
): ClusterAccess {
  const { name, namespace, clusterId } = cluster;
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
        host: member.address ?? memberHost(cluster, member.name),
        adminPort: ADMIN_PORT,
      })),
    })),
    tlsDir: PATHS.task,
  };
}

function metadata({ name, namespace, sender }: BackupJobRequest): ManifestMetadata {
  const labels = { [LABELS.name]: BACKUP_JOB_APP, [LABELS.managedBy]: OPERATOR_NAME };
  return {
    name,
    namespace,
    labels: { ...labels, [LABELS.backupJob]: name },
    ownerReferences: [sender],
  };
}

function taskSecret(request: BackupJobRequest): Manifest {
  const { certificate = '', key = '', ca = '' } = request.visits?.identity ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: metadata(request),
    type: 'Opaque',
    data: encoded({
      [TASK_FILE]: JSON.stringify(request.task),
      ...(request.visits === null ? {} : { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': ca }),
    }),
  };
}

function backupJobPolicy(request: BackupJobRequest): Manifest {
  const { name, visits, storeEgress } = request;
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: metadata(request),
    spec: {
      podSelector: { matchLabels: { [LABELS.backupJob]: name } },
      policyTypes: ['Ingress', 'Egress'],
      egress: backupEgress(request, visits?.cluster ?? null, storeEgress),
    },
  };
}

function job(request: BackupJobRequest): Manifest {
  const { name, visits, sender, settings } = request;
  const { labels, ...rest } = metadata(request);
  const annotations = {
    [ANNOTATIONS.specHash]: taskHash(request.task),
    [ANNOTATIONS.podHash]: podHash(request),
  };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { labels, ...rest, annotations },
    spec: {
      backoffLimit: MAX_RETRIES,
      activeDeadlineSeconds: DEADLINE_SECONDS,
      // A node drain does not count as a failure.
      podFailurePolicy: {
        rules: [
          { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
        ],
      },
      template: {
        metadata: {
          labels: {
            ...settings?.podMetadata.labels,
            ...labels,
            ...locationLabels(request.backups, request.source),
            [LABELS.backupJob]: name,
            ...(visits === null ? {} : { [LABELS.backupJobOf]: visits.cluster }),
          },
          annotations: {
            [ANNOTATIONS.defaultContainer]: CONTAINERS.backupJob,
            ...settings?.podMetadata.annotations,
            [ANNOTATIONS.sentBy]: `${sender.kind}/${sender.name}`,
          },
        },
        spec: podSpec(request),
      },
    },
  };
}

function podSpec(request: BackupJobRequest): object {
  const container = {
    name: CONTAINERS.backupJob,
    args: [PATHS.backupJobEntry, `${PATHS.task}/${TASK_FILE}`],
    resources: resourcesFor(request),
  };
  const { task, tierVolume } = request;
  const storage = tierVolume && {
    volumes: [ephemeralVolume(tierVolume)],
    mounts: [mount(TIER_VOLUME, PATHS.tier, false)],
    environment: [],
  };
  return {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 10,
    ...backupPodSpec(
      { ...request, ...(storage && { storage }), environment: taskEnvironment(task) },
      container,
    ),
  };
}

function resourcesFor({ task, source, settings, heldBytes = 0 }: BackupJobRequest): object {
  const shards = task.task === 'restore' ? task.cluster.shards.length : 0;
  const heldMib = mibToHold(heldBytes);
  const secondMib = source === undefined ? 0 : SECOND_STORE_MIB;
  const keysMib =
    task.task === 'replay' ? Math.ceil((KEYS_TOLERANCE * task.memoryBytes) / 2 ** 20) : 0;
  return backupResources(settings, BASE_MIB + secondMib + shards * SHARD_MIB + heldMib, keysMib);
}

/** Returns the variables that give a job the address unit of the members whose keys it holds or measures. */
export function taskEnvironment(task: Task): Readonly<Record<string, string>> {
  if (task.task === 'replay') return addressUnitEnvironment(task.memoryBytes);
  return 'maxmemoryBytes' in task ? addressUnitEnvironment(residentBytesOf(task)) : {};
}

/**
 * Returns the memory for the keys of a replay: that of a data member, unless the pod's memory limit is set. A large pod
 * keeps the members' address unit, because a wider one would overstate the size of the data in the backup's manifest.
 */
export function replayMemoryBytes(residentBytes: number, settings: BackupPods | undefined): number {
  const limitBytes = parseQuantity(settings?.resources.limits.memory ?? '');
  if (limitBytes === undefined) return residentBytes;
  const keysBytes = Math.max(limitBytes - BASE_MIB * 2 ** 20, limitBytes / 4) / KEYS_TOLERANCE;
  return Math.min(Math.floor(keysBytes), maxDataBytesLike(residentBytes));
}

/** Returns the memory that a pod needs to buffer one value of `bytes`. */
export function mibToHold(bytes: number): number {
  return Math.min(MAX_HELD_MIB, Math.ceil((HELD_COPIES * bytes) / 2 ** 20));
}
