/**
 * Builds the objects of an archiver or replicator: its Deployment, its NetworkPolicy, and the Secret with its
 * configuration and certificate. The pod has the settings of a backup job. It lacks the label `holdfast.dev/cluster`,
 * because Services, policies and watches select members by that label.
 */
import {
  ANNOTATIONS,
  COMPANION_CONFIG_FILE,
  type Companion,
  companionName,
  companionPolicyName,
  CONTAINERS,
  LABELS,
  METRICS_PORT,
  OPERATOR_NAME,
  PATHS,
  PORT_NAMES,
} from '#api/names.ts';
import { podSettings } from './backup-job.ts';
import { locationLabels, type LocationParts } from './backup-location.ts';
import { backupPodSpec, backupResources, type Locations } from './backup-pod.ts';
import { contentHash } from './content-hash.ts';
import { ownedMetadata, withoutEmpty } from './manifest.ts';
import { EVICTABLE } from './pod-parts.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import { encoded } from './secrets.ts';
import type { PemIdentity } from './secrets.ts';

const ENTRIES = { archiver: PATHS.archiverEntry, replicator: PATHS.replicatorEntry } as const;
/** Kubernetes' default is five minutes, in which the source may discard changes that the companion has not read. */
const LOST_NODE_TOLERATIONS = ['not-ready', 'unreachable'].map((taint) => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 30,
}));

export interface CompanionSpec extends Locations {
  readonly companion: Companion;
  readonly config: object;
  readonly image: string;
  readonly limitMib: number;
  readonly egress: readonly object[];
  /** Settings other than the locations whose change replaces the pod. */
  readonly startupSettings?: object;
  /** The Secret with the credentials if `backups` is no bucket. Its change replaces the pod. */
  readonly secretName?: string;
  readonly storage?: LocationParts;
  /** The claim of an encrypted spool. Its key is in the companion's Secret. */
  readonly spoolClaim?: Manifest;
}

export const SPOOL_KEY_FILE = 'spool.key';

/** @param spoolKey the content of the key file; '' for none */
export function companionSecret(
  context: ClusterContext,
  { companion, config }: CompanionSpec,
  { certificate, key, ca }: PemIdentity,
  spoolKey: string,
): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, companionName(context.name, companion)),
    type: 'Opaque',
    data: encoded({
      [COMPANION_CONFIG_FILE]: JSON.stringify(config),
      'tls.crt': certificate,
      'tls.key': key,
      'ca.crt': ca,
      ...(spoolKey === '' ? {} : { [SPOOL_KEY_FILE]: spoolKey }),
    }),
  };
}

/** The status and the metrics are open to all, because Prometheus may run anywhere. */
export function companionPolicy(
  context: ClusterContext,
  { companion, egress }: CompanionSpec,
): Manifest {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: ownedMetadata(context, companionPolicyName(context.name, companion)),
    spec: {
      podSelector: { matchLabels: { [LABELS[companion]]: context.name } },
      policyTypes: ['Ingress', 'Egress'],
      ingress: [{ ports: [{ port: METRICS_PORT, protocol: 'TCP' }] }],
      egress,
    },
  };
}

/** @param secretsHash identifies the credentials and CAs, which the companion reads only when it starts */
export function companionDeployment(
  context: ClusterContext,
  request: CompanionSpec,
  secretsHash: string,
): Manifest {
  const { name, spec } = context;
  const { companion, backups, source, startupSettings } = request;
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: ownedMetadata(context, companionName(name, companion)),
    spec: {
      replicas: 1,
      revisionHistoryLimit: 1,
      // Unlike `Recreate`, this does not wait for a pod on a lost node. Overlapping companions are harmless.
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
      selector: { matchLabels: { [LABELS[companion]]: name } },
      template: {
        metadata: {
          labels: {
            ...spec.backupPods?.podMetadata.labels,
            ...locationLabels(backups, source),
            [LABELS.name]: `holdfast-${companion}`,
            [LABELS.managedBy]: OPERATOR_NAME,
            [LABELS[companion]]: name,
            [LABELS.backupJobOf]: name,
          },
          annotations: {
            [ANNOTATIONS.defaultContainer]: CONTAINERS[companion],
            ...EVICTABLE,
            ...spec.backupPods?.podMetadata.annotations,
            [ANNOTATIONS.sentBy]: `MemoryCluster/${name}`,
            [ANNOTATIONS.specHash]: contentHash({
              backups,
              ...(source && { secondLocation: source }),
              secretsHash,
              ...startupSettings,
            }),
          },
        },
        spec: podSpec(context, request),
      },
    },
  };
}

function podSpec({ name, spec, userId }: ClusterContext, request: CompanionSpec): object {
  const settings = podSettings(spec);
  const { companion, limitMib, spoolClaim } = request;
  const container = {
    name: CONTAINERS[companion],
    args: [ENTRIES[companion], `${PATHS.task}/${COMPANION_CONFIG_FILE}`],
    ports: [{ name: PORT_NAMES.metrics, containerPort: METRICS_PORT, protocol: 'TCP' }],
    livenessProbe: {
      httpGet: { path: '/healthz', port: PORT_NAMES.metrics },
      timeoutSeconds: 5,
      failureThreshold: 12,
    },
    resources: backupResources(settings, limitMib),
  };
  const given = settings?.scheduling.tolerations ?? [];
  return {
    ...backupPodSpec(
      { ...request, name: companionName(name, companion), settings, userId },
      container,
    ),
    ...(spoolClaim === undefined ? {} : { affinity: onePodPerNode(name, companion) }),
    terminationGracePeriodSeconds: 30,
    tolerations: [
      ...LOST_NODE_TOLERATIONS.filter(({ key }) => !given.some((other) => other.key === key)),
      ...given.map(withoutEmpty),
    ],
  };
}

/** `ReadWriteOnce` would let a new pod share the spool with a terminating pod on the same node. */
function onePodPerNode(cluster: string, companion: Companion): object {
  const term = {
    labelSelector: { matchLabels: { [LABELS[companion]]: cluster } },
    topologyKey: 'kubernetes.io/hostname',
  };
  return { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
}
