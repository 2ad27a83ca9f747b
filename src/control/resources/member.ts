/**
 * Builds the objects of one member: its single-replica StatefulSet and the PersistentVolumeClaim that it mounts. The
 * pods pass Pod Security `restricted`.
 *
 * The pod template has an annotation with a hash, and the rollout restarts a member whose hash is outdated. The hash
 * covers the values from which the template is built ({@link MemberInputs}), not the template itself, and omits empty
 * values. A newer operator therefore restarts no member if it renders the same values differently or adds an input that
 * is unset.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import {
  ADMIN_PORT,
  ANNOTATIONS,
  claimName,
  CONTAINERS,
  LABELS,
  memberHost,
  METRICS_PORT,
  nodesServiceName,
  PATHS,
  PEER_PORT,
  peerTlsSecretName,
  PORT_NAMES,
  HEARTBEAT_PORT,
  servingSecretName,
} from '#api/names.ts';
import { addressUnitEnvironment } from '#protocol/config/address-unit.ts';
import type { Options } from '#protocol/config/options.ts';
import {
  ephemeralVolume,
  TIER_VOLUME,
  type TierVolume,
  tierVolumeFor,
} from '#control/tiering/volume.ts';
import type { Member } from '#control/topology/members.ts';
import type { ZoneSpread } from '#control/topology/zones.ts';
import { affinity, spreadConstraints } from './affinity.ts';
import { contentHash } from './content-hash.ts';
import { ENCRYPTION_KEY } from './encryption-key.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import {
  clusterLabels,
  memberLabels,
  ownedMetadata,
  ownerReference,
  withoutEmpty,
} from './manifest.ts';
import { type ContainerResources, PORTABLE_MALLOC, v8Options } from './memory.ts';
import { nodeArguments, timingOptions } from './node-arguments.ts';
import {
  CONTAINER_SECURITY,
  EVICTABLE,
  mount,
  podSecurity,
  secretVolume,
  TEMPORARY_VOLUME,
} from './pod-parts.ts';
import { startupProbe } from './startup-probe.ts';

/** Long enough for a switchover (15 s), MOVED replies (3 s), closing and syncing. */
const GRACE_SECONDS = 30;
/** Name of the encryption key's volume. Its presence identifies an encrypted member. */
export const ENCRYPTION_VOLUME = 'encryption';
export const CLIENT_TLS_VOLUME = 'client-tls';

/** The operator's decisions for one member, in addition to the cluster's spec. */
export interface MemberChoices {
  readonly member: Member;
  /** Pinned in status; never empty. */
  readonly image: string;
  /** '' if the member has no zone. */
  readonly zone: string;
  readonly zoneSpread: ZoneSpread;
  /** From 1. */
  readonly claimGeneration: number;
  readonly resources: ContainerResources;
  /** A log member holds no keys and gets the same value as a data member. */
  readonly maxmemoryBytes: number;
  /** 0 without data tiering. */
  readonly maxResidentBytes: number;
  readonly oldSpaceMib: number;
}

/** All inputs of a member's pod. Changing any of them restarts the member. */
export interface MemberInputs {
  readonly image: string;
  readonly zone: string;
  readonly zoneSpread: ZoneSpread;
  readonly claim: string;
  /** Only on a data member with data tiering. */
  readonly tierVolume?: TierVolume;
  readonly resources: ContainerResources;
  readonly v8Options: readonly string[];
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly clientTlsSecret: string;
  /** '' without encryption at rest. */
  readonly encryptionSecret: string;
  readonly port: number;
  readonly imagePullSecrets: MemoryClusterSpec['imagePullSecrets'];
  readonly scheduling: MemoryClusterSpec['scheduling'];
  readonly podMetadata: MemoryClusterSpec['podMetadata'];
  readonly serviceAccount: string;
}

export function memberInputs(context: ClusterContext, choices: MemberChoices): MemberInputs {
  const { name, spec } = context;
  const { member, image, zone, zoneSpread, resources, oldSpaceMib } = choices;
  const isTiered = member.kind === 'data' && choices.maxResidentBytes > 0;
  const servesTls = spec.tlsEnabled && member.kind === 'data';
  return {
    image,
    zone,
    zoneSpread,
    claim: claimName(member.name, choices.claimGeneration),
    ...(isTiered && { tierVolume: tierVolumeFor(spec, choices.maxmemoryBytes) }),
    resources,
    v8Options: v8Options(member.kind, oldSpaceMib),
    arguments: nodeArguments(nodeOptions(context, choices)),
    environment: member.kind === 'data' ? dataEnvironment(choices) : {},
    clientTlsSecret: servesTls ? spec.tls.secretName || servingSecretName(name) : '',
    encryptionSecret: spec.storage.encryption.secretName,
    port: spec.port,
    imagePullSecrets: spec.imagePullSecrets,
    scheduling: spec.scheduling,
    podMetadata: spec.podMetadata,
    serviceAccount: spec.serviceAccountName || name,
  };
}

/** Returns the environment variables that depend on a data member's size. */
export function dataEnvironment({
  maxmemoryBytes,
  maxResidentBytes,
}: Pick<MemberChoices, 'maxmemoryBytes' | 'maxResidentBytes'>): Readonly<Record<string, string>> {
  if (maxResidentBytes === 0) return addressUnitEnvironment(maxmemoryBytes);
  // The tier occupies up to 18 threads, and a log sync must not wait for one.
  return { ...addressUnitEnvironment(maxResidentBytes), UV_THREADPOOL_SIZE: '24' };
}

/**
 * Returns the node options that the cluster determines; all others keep their defaults. An option that is added later
 * must be omitted when it has its default value, or an operator upgrade restarts every pod.
 */
export function nodeOptions(context: ClusterContext, choices: MemberChoices): Partial<Options> {
  const { name, namespace, spec } = context;
  const { member, zone, zoneSpread, maxmemoryBytes, maxResidentBytes } = choices;
  const isData = member.kind === 'data';
  const data: Partial<Options> = {
    maxmemory: maxmemoryBytes,
    ...(maxResidentBytes === 0 ? {} : { maxResidentBytes, tierDir: PATHS.tier }),
    ...(spec.tlsEnabled
      ? { clientTlsDir: PATHS.clientTls, clientAuth: CLIENT_AUTH[spec.tls.clientAuth ?? 'None'] }
      : {}),
    ...(spec.reads === 'lease' ? {} : { reads: spec.reads }),
    ...(spec.maxConnections === undefined ? {} : { maxConnections: spec.maxConnections }),
    ...(spec.clusterMode ? {} : { clusterMode: 'no' }),
  };
  return {
    member: member.name,
    shard: member.shard,
    cluster: name,
    namespace,
    kind: member.kind,
    // With Preferred, the scheduler may choose another zone, which only the operator knows.
    zone: zoneSpread === 'Required' ? zone : '',
    dataDir: PATHS.data,
    clientPort: spec.port,
    peerPort: PEER_PORT,
    metricsPort: METRICS_PORT,
    adminPort: ADMIN_PORT,
    advertiseHost: memberHost(context, member.name),
    peerTlsDir: PATHS.peerTls,
    engine: spec.engine,
    engineVersion: spec.engineVersion,
    durability: spec.durability,
    asyncLossBoundMs: spec.asyncLossBoundMs,
    ...timingOptions(spec),
    ...(spec.ioPath === 'auto' ? {} : { ioPath: spec.ioPath }),
    ...(spec.storage.encryption.secretName === ''
      ? {}
      : { encryptionKeyFile: `${PATHS.encryption}/${ENCRYPTION_KEY}` }),
    ...(isData ? data : {}),
  };
}

const CLIENT_AUTH = { None: 'none', Optional: 'optional', Required: 'required' } as const;

export function inputsHash(inputs: MemberInputs): string {
  return contentHash(inputs);
}

/** Builds the member's StatefulSet with one replica, or zero while the cluster is suspended. */
export function memberStatefulSet(
  context: ClusterContext,
  member: Member,
  inputs: MemberInputs,
): Manifest {
  const { name, spec } = context;
  const labels = memberLabels(name, member);
  const selector = {
    [LABELS.cluster]: name,
    [LABELS.shard]: member.shard,
    [LABELS.component]: member.kind,
    [LABELS.member]: member.name,
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: ownedMetadata(context, member.name, { labels }),
    spec: {
      replicas: spec.suspend ? 0 : 1,
      serviceName: nodesServiceName(name),
      podManagementPolicy: 'Parallel',
      // The operator evicts the pod when the rollout reaches it.
      updateStrategy: { type: 'OnDelete' },
      revisionHistoryLimit: 1,
      selector: { matchLabels: selector },
      template: {
        metadata: {
          labels: { ...inputs.podMetadata.labels, ...labels },
          annotations: {
            [ANNOTATIONS.defaultContainer]: CONTAINERS.member,
            ...EVICTABLE,
            ...inputs.podMetadata.annotations,
            [ANNOTATIONS.image]: inputs.image,
            [ANNOTATIONS.specHash]: inputsHash(inputs),
          },
        },
        spec: podSpec(context, member, inputs),
      },
    },
  };
}

function podSpec(context: ClusterContext, member: Member, inputs: MemberInputs): object {
  const { scheduling, imagePullSecrets } = inputs;
  return {
    serviceAccountName: inputs.serviceAccount,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: GRACE_SECONDS,
    securityContext: podSecurity(context.userId),
    affinity: affinity(context.name, member.shard, inputs.zone, inputs.zoneSpread),
    ...withoutEmpty({
      imagePullSecrets: imagePullSecrets.filter((secret) => secret.name !== ''),
      topologySpreadConstraints: spreadConstraints(context.name, member.shard, inputs.zoneSpread),
      nodeSelector: scheduling.nodeSelector,
      tolerations: scheduling.tolerations.map(withoutEmpty),
      priorityClassName: scheduling.priorityClassName,
    }),
    containers: [container(inputs, context.spec.ioPath === 'portable')],
    volumes: [
      { name: 'data', persistentVolumeClaim: { claimName: inputs.claim } },
      ...(inputs.tierVolume === undefined ? [] : [ephemeralVolume(inputs.tierVolume)]),
      secretVolume('peer-tls', peerTlsSecretName(context.name, member.name)),
      ...(inputs.clientTlsSecret === ''
        ? []
        : [secretVolume(CLIENT_TLS_VOLUME, inputs.clientTlsSecret)]),
      ...(inputs.encryptionSecret === ''
        ? []
        : [secretVolume(ENCRYPTION_VOLUME, inputs.encryptionSecret)]),
      TEMPORARY_VOLUME,
    ],
  };
}

function container(inputs: MemberInputs, isPortable: boolean): object {
  const variables = { ...(isPortable ? PORTABLE_MALLOC : {}), ...inputs.environment };
  const env = Object.entries(variables).map(([name, value]) => ({ name, value }));
  return {
    name: CONTAINERS.member,
    image: inputs.image,
    imagePullPolicy: 'IfNotPresent',
    // The image's entry point runs node with these arguments. A `command` would bypass its init process.
    args: [...inputs.v8Options, PATHS.entry, ...inputs.arguments],
    ...withoutEmpty({ env }),
    resources: inputs.resources,
    securityContext: CONTAINER_SECURITY,
    ports: [
      port(PORT_NAMES.client, inputs.port),
      port(PORT_NAMES.peer, PEER_PORT),
      port(PORT_NAMES.heartbeat, HEARTBEAT_PORT),
      port(PORT_NAMES.metrics, METRICS_PORT),
      port(PORT_NAMES.admin, ADMIN_PORT),
    ],
    startupProbe: startupProbe(METRICS_PORT),
    // /livez does not require a quorum or a loaded keyspace.
    livenessProbe: probe('/livez', { periodSeconds: 10, failureThreshold: 3 }),
    readinessProbe: probe('/readyz', { periodSeconds: 1, failureThreshold: 6 }),
    volumeMounts: [
      mount('data', PATHS.data, false),
      ...(inputs.tierVolume === undefined ? [] : [mount(TIER_VOLUME, PATHS.tier, false)]),
      mount('peer-tls', PATHS.peerTls, true),
      ...(inputs.clientTlsSecret === '' ? [] : [mount(CLIENT_TLS_VOLUME, PATHS.clientTls, true)]),
      ...(inputs.encryptionSecret === '' ? [] : [mount(ENCRYPTION_VOLUME, PATHS.encryption, true)]),
      mount(TEMPORARY_VOLUME.name, PATHS.temporary, false),
    ],
  };
}

function port(name: string, containerPort: number): object {
  return { name, containerPort, protocol: 'TCP' };
}

function probe(path: string, times: object): object {
  return { httpGet: { path, port: PORT_NAMES.metrics }, timeoutSeconds: 5, ...times };
}

/**
 * The details that a claim records about its data, so that nothing depends on the status of a restored MemoryCluster.
 */
export interface ClaimChoices {
  readonly member: Member;
  /** From 1. */
  readonly generation: number;
  /** A quantity. */
  readonly size: string;
  readonly clusterId: string;
  /** The annotations with the member's reports, such as its memberId. */
  readonly notes: Readonly<Record<string, string>>;
  /** '' when the member has no zone. */
  readonly zone: string;
}

/** Argo CD can mistake a claim without an owner for one of its own objects, and would then delete it. */
const ARGO_CD_KEEPS = {
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

/** The claim of a member. It outlives the cluster, unless `storage.reclaimPolicy` is Delete. */
export function memberClaim(context: ClusterContext, choices: ClaimChoices): Manifest {
  const { storage } = context.spec;
  const { member, generation, size, clusterId, notes, zone } = choices;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name: claimName(member.name, generation),
      namespace: context.namespace,
      labels: { ...clusterLabels(context.name), ...memberLabels(context.name, member) },
      annotations: withoutEmpty({
        [ANNOTATIONS.clusterId]: clusterId,
        ...ARGO_CD_KEEPS,
        ...notes,
        [ANNOTATIONS.zone]: zone,
      }),
      ...(storage.reclaimPolicy === 'Delete' ? { ownerReferences: [ownerReference(context)] } : {}),
    },
    spec: {
      accessModes: ['ReadWriteOnce'],
      ...(storage.storageClassName === undefined
        ? {}
        : { storageClassName: storage.storageClassName }),
      resources: { requests: { storage: size } },
    },
  };
}
