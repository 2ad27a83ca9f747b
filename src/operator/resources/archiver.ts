/**
 * Builds the objects of a cluster's archiver: its Deployment, its NetworkPolicy, and the Secret with its configuration
 * and certificate. The pod has the identity and settings of a backup job. It lacks the label `holdfast.dev/cluster`,
 * because Services, policies and watches select members by that label.
 */
import type { BackupLocation } from '#api/backups.ts';
import {
  ANNOTATIONS,
  ARCHIVER_CONFIG_FILE,
  archiverName,
  archiverPolicyName,
  CONTAINERS,
  LABELS,
  METRICS_PORT,
  OPERATOR_NAME,
  PATHS,
  PORT_NAMES,
} from '#api/names.ts';
import type { ArchiverConfig } from '#backup/catalog/archiver.ts';
import { podSettings } from './backup-job.ts';
import { locationLabels } from './backup-location.ts';
import { backupEgress, backupPodSpec, backupResources } from './backup-pod.ts';
import { contentHash } from './content-hash.ts';
import { ownedMetadata, withoutEmpty } from './manifest.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import { encoded } from './secrets.ts';
import type { PemIdentity } from './secrets.ts';

const ARCHIVER_APP = 'holdfast-archiver';
/** Covers a base backup and the open ranges of {@link SHARDS_PER_STEP} shards. */
const BASE_MIB = 512;
/** The limit grows in steps, because each change restarts the archiver. */
const SHARDS_PER_STEP = 16;
const STEP_MIB = 128;
/** Kubernetes' default is five minutes, in which the members may delete log that is not archived yet. */
const LOST_NODE_TOLERATIONS = ['not-ready', 'unreachable'].map((taint) => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 30,
}));

export interface ArchiverRequest {
  readonly config: ArchiverConfig;
  readonly backups: BackupLocation;
  readonly image: string;
}

export function archiverSecret(
  context: ClusterContext,
  config: ArchiverConfig,
  { certificate, key, ca }: PemIdentity,
): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, archiverName(context.name)),
    type: 'Opaque',
    data: encoded({
      [ARCHIVER_CONFIG_FILE]: JSON.stringify(config),
      'tls.crt': certificate,
      'tls.key': key,
      'ca.crt': ca,
    }),
  };
}

/** The status and the metrics are open to all, because Prometheus may run anywhere. */
export function archiverPolicy(
  context: ClusterContext,
  backups: BackupLocation,
  storeEgress: readonly object[] | undefined,
): Manifest {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: ownedMetadata(context, archiverPolicyName(context.name)),
    spec: {
      podSelector: { matchLabels: { [LABELS.archiver]: context.name } },
      policyTypes: ['Ingress', 'Egress'],
      ingress: [{ ports: [{ port: METRICS_PORT, protocol: 'TCP' }] }],
      egress: backupEgress({ backups }, context.name, storeEgress),
    },
  };
}

/** @param secretsHash identifies the bucket's credentials and CA, which the archiver reads only when it starts */
export function archiverDeployment(
  context: ClusterContext,
  request: ArchiverRequest,
  secretsHash: string,
): Manifest {
  const { name, spec } = context;
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: ownedMetadata(context, archiverName(name)),
    spec: {
      replicas: 1,
      revisionHistoryLimit: 1,
      // Unlike `Recreate`, this does not wait for a pod on a lost node. Overlapping archivers are harmless.
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
      selector: { matchLabels: { [LABELS.archiver]: name } },
      template: {
        metadata: {
          labels: {
            ...spec.backupPods?.podMetadata.labels,
            ...locationLabels(request.backups),
            [LABELS.name]: ARCHIVER_APP,
            [LABELS.managedBy]: OPERATOR_NAME,
            [LABELS.archiver]: name,
            [LABELS.backupJobOf]: name,
          },
          annotations: {
            [ANNOTATIONS.defaultContainer]: CONTAINERS.archiver,
            ...spec.backupPods?.podMetadata.annotations,
            [ANNOTATIONS.sentBy]: `MemoryCluster/${name}`,
            [ANNOTATIONS.specHash]: contentHash({ backups: request.backups, secretsHash }),
          },
        },
        spec: podSpec(context, request),
      },
    },
  };
}

function podSpec(
  { name, spec, userId }: ClusterContext,
  { config, backups, image }: ArchiverRequest,
): object {
  const settings = podSettings(spec);
  const steps = Math.floor(config.cluster.shards.length / SHARDS_PER_STEP);
  const container = {
    name: CONTAINERS.archiver,
    args: [PATHS.archiverEntry, `${PATHS.task}/${ARCHIVER_CONFIG_FILE}`],
    ports: [{ name: PORT_NAMES.metrics, containerPort: METRICS_PORT, protocol: 'TCP' }],
    livenessProbe: {
      httpGet: { path: '/healthz', port: PORT_NAMES.metrics },
      timeoutSeconds: 5,
      failureThreshold: 12,
    },
    resources: backupResources(settings, BASE_MIB + steps * STEP_MIB),
  };
  const given = settings?.scheduling.tolerations ?? [];
  return {
    ...backupPodSpec({ name: archiverName(name), backups, image, settings, userId }, container),
    terminationGracePeriodSeconds: 30,
    tolerations: [
      ...LOST_NODE_TOLERATIONS.filter(({ key }) => !given.some((other) => other.key === key)),
      ...given.map(withoutEmpty),
    ],
  };
}
