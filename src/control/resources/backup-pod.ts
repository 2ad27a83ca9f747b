/**
 * Builds the pod settings and egress rules that backup jobs and companions share: access to backup locations, and
 * `spec.backupPods`. The pods pass Pod Security `restricted`.
 */
import type { BackupPods } from '#api/backup-pods.ts';
import { type BackupLocation, bucketOf } from '#api/backups.ts';
import { ADMIN_PORT, PATHS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { type LocationParts, locationParts } from './backup-location.ts';
import { clusterSelector, withoutEmpty } from './manifest.ts';
import {
  CONTAINER_SECURITY,
  mount,
  podSecurity,
  secretVolume,
  TEMPORARY_VOLUME,
} from './pod-parts.ts';
import { DNS_EGRESS } from './policies.ts';

const REQUEST_MIB = 128;

export interface Locations {
  readonly backups: BackupLocation;
  /** A second location that is only read. */
  readonly source?: BackupLocation;
  /** With `source`: the location whose missing Secrets must not keep the pod from starting. */
  readonly optional?: 'backups' | 'source';
}

interface BackupPod extends Locations {
  /** The Secret with the task or configuration, and the certificate. */
  readonly name: string;
  readonly image: string;
  readonly settings?: BackupPods | undefined;
  readonly userId: number | null;
  /** Volumes in addition to those of the locations. */
  readonly storage?: LocationParts;
  /** Variables in addition to those of the locations. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** @param container the container's name, arguments, resources and other fields that depend on its program */
export function backupPodSpec(request: BackupPod, container: object): object {
  const { name, backups, source, optional, image, settings, userId } = request;
  const locations =
    source === undefined
      ? [locationParts(backups, 'only')]
      : [
          locationParts(backups, 'target', undefined, optional === 'backups'),
          locationParts(source, 'source', backups, optional === 'source'),
        ];
  if (request.storage !== undefined) locations.push(request.storage);
  const variables = Object.entries(request.environment ?? {}).map(([key, value]) => ({
    name: key,
    value,
  }));
  return {
    ...withoutEmpty({ serviceAccountName: identitiesOf(request)[0] }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: podSecurity(userId),
    ...withoutEmpty({
      imagePullSecrets: settings?.imagePullSecrets.filter((secret) => secret.name !== ''),
      nodeSelector: settings?.scheduling.nodeSelector,
      tolerations: settings?.scheduling.tolerations.map(withoutEmpty),
      priorityClassName: settings?.scheduling.priorityClassName,
    }),
    containers: [
      {
        ...container,
        image,
        imagePullPolicy: 'IfNotPresent',
        ...withoutEmpty({
          env: withUserVariables(
            [...locations.flatMap(({ environment }) => environment), ...variables],
            settings,
          ),
        }),
        securityContext: CONTAINER_SECURITY,
        // Captures the output of a job that exits before it writes a report.
        terminationMessagePolicy: 'FallbackToLogsOnError',
        volumeMounts: [
          mount('errand', PATHS.task, true),
          mount(TEMPORARY_VOLUME.name, PATHS.temporary, false),
          ...locations.flatMap(({ mounts }) => mounts),
        ],
      },
    ],
    volumes: [
      secretVolume('errand', name),
      TEMPORARY_VOLUME,
      ...locations.flatMap(({ volumes }) => volumes),
    ],
  };
}

/**
 * Returns the distinct ServiceAccounts that the job needs to authenticate to its stores. A pod has only one, so if
 * there are two, one of the locations must use credentials instead.
 */
export function identitiesOf({ backups, source }: Locations): readonly string[] {
  if (source === undefined) return [bucketOf(backups)?.serviceAccountName ?? ''];
  const names = [backups, source].flatMap((location) => {
    const { secretName = '', serviceAccountName = '' } = bucketOf(location) ?? {};
    return secretName !== '' || serviceAccountName === '' ? [] : [serviceAccountName];
  });
  return [...new Set(names)];
}

/** Adds the variables of `settings` that the locations do not set. */
function withUserVariables(
  own: readonly object[],
  settings: BackupPods | undefined,
): readonly object[] {
  const taken = new Set(own.map((variable) => ('name' in variable ? variable.name : '')));
  return [
    ...own,
    ...(settings?.env ?? []).filter(({ name }) => !taken.has(name)).map(withoutEmpty),
  ];
}

/**
 * Returns the container's resources. A default is adjusted so that no request exceeds its limit.
 * @param reservedMib memory that is added to both the request and the limit
 */
export function backupResources(
  settings: BackupPods | undefined,
  limitMib: number,
  reservedMib = 0,
): object {
  const { requests = {}, limits = {} } = settings?.resources ?? {};
  const [request, limit] = [REQUEST_MIB, limitMib].map((mib) => `${mib + reservedMib}Mi`);
  return {
    requests: {
      cpu: requests.cpu ?? ascending('50m', limits.cpu)[0],
      memory: requests.memory ?? ascending(request, limits.memory)[0],
    },
    limits: { ...limits, memory: limits.memory ?? ascending(limit, requests.memory)[1] },
  };
}

function ascending(quantity: string, other = quantity): readonly [string, string] {
  const isLess = (parseQuantity(other) ?? 0) < (parseQuantity(quantity) ?? 0);
  return isLess ? [other, quantity] : [quantity, other];
}

/**
 * A bucket and its identity provider may be anywhere, so egress is unrestricted by default. A volume needs none.
 * @param cluster the cluster whose members the pod calls; null if it calls none
 */
export function backupEgress(
  { backups, source }: Locations,
  cluster: string | null,
  storeEgress: readonly object[] | undefined,
): readonly object[] {
  const hasBucket = (bucketOf(backups) ?? (source && bucketOf(source))) !== undefined;
  return egressRules(cluster, hasBucket ? storeEgress : []);
}

/** @param remote the rules for destinations other than DNS and the members; undefined allows all */
export function egressRules(
  cluster: string | null,
  remote: readonly object[] | undefined,
): readonly object[] {
  const members =
    cluster === null
      ? []
      : [
          {
            ports: [{ port: ADMIN_PORT, protocol: 'TCP' }],
            to: [{ podSelector: { matchLabels: clusterSelector(cluster) } }],
          },
        ];
  return remote === undefined ? [{}] : [DNS_EGRESS, ...members, ...remote];
}
