/** Specifies the pod of a cluster's replicator: its access to the source, and the spool for a Redis source. */
import type { BackupLocation } from '#api/backups.ts';
import { archiveLocation, type RedisSource } from '#api/follow/spec.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { companionName, LABELS, OPERATOR_NAME, PATHS } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { invariant } from '#base/invariant.ts';
import { residentBytesOf } from '#protocol/backup/fit.ts';
import type {
  LoginFiles,
  RedisSourceConfig,
  ReplicatorConfig,
} from '#protocol/replicator/config.ts';
import { mibToHold } from './backup-job.ts';
import { accessTo, type LocationParts, recordLocation, withIdentity } from './backup-location.ts';
import { backupEgress, egressRules, type Locations } from './backup-pod.ts';
import { type CompanionSpec, SPOOL_KEY_FILE } from './companion.ts';
import { type ClusterContext, type Manifest, ownedMetadata, withoutEmpty } from './manifest.ts';
import { mount, secretVolume } from './pod-parts.ts';

const BASE_MIB = 512;
const SHARD_MIB = 16;
/** The rest of the volume is left for the file system's own structures. */
const USABLE_SPOOL_SHARE = 0.8;
const NO_LOCATION: BackupLocation = { encryption: { secretName: '' } };

export interface ReplicatorRequest {
  readonly config: Omit<ReplicatorConfig, 'source'>;
  readonly image: string;
}

type SourceParts = Omit<CompanionSpec, 'companion' | 'config' | 'image' | 'limitMib'> & {
  readonly sourceConfig: ReplicatorConfig['source'];
};

/** @param storeEgress the destinations that backup pods may reach; undefined for all */
export function replicatorSpec(
  context: ClusterContext,
  { config, image }: ReplicatorRequest,
  storeEgress: readonly object[] | undefined,
): CompanionSpec {
  const { redis } = context.spec.follow ?? {};
  const { sourceConfig: source, ...parts } =
    redis === undefined
      ? archiveParts(context, storeEgress)
      : redisParts(context, redis, storeEgress);
  const { epoch, cluster } = config;
  return {
    ...parts,
    companion: 'replicator',
    config: { ...config, source },
    image,
    limitMib: BASE_MIB + cluster.shards.length * SHARD_MIB + mibToHold(residentBytesOf(config)),
    startupSettings: { epoch, source },
  };
}

function archiveParts(
  { name, spec }: ClusterContext,
  storeEgress: readonly object[] | undefined,
): SourceParts {
  const { archive } = spec.follow ?? {};
  invariant(archive !== undefined, 'a replicator has a source');
  const { clusterName, clusterId } = archive;
  const [followed, archived] = [archiveLocation(archive, spec.backups), spec.backups].map((one) =>
    withIdentity(one, spec.serviceAccountName),
  );
  const own = archiveSettings(spec) && recordLocation(archived, followed);
  const locations: Locations =
    own === null ? { backups: followed } : { backups: own, source: followed, optional: 'backups' };
  const access =
    own === null
      ? accessTo(followed)
      : { ...accessTo(followed, 'source'), ownStore: accessTo(own, 'target').store };
  return {
    ...locations,
    sourceConfig: { kind: 'archive', clusterName, clusterId, ...access },
    egress: backupEgress(locations, name, storeEgress),
  };
}

function redisParts(
  context: ClusterContext,
  redis: RedisSource,
  storeEgress: readonly object[] | undefined,
): SourceParts {
  const bytes = spoolBytes(context.spec, redis);
  const claim = spoolClaim(context, bytes);
  return {
    sourceConfig: redisConfig(redis, PATHS.redisSecret, {
      // The root of a volume may contain `lost+found`.
      dir: `${PATHS.spool}/data`,
      maxBytes: Math.floor(bytes * USABLE_SPOOL_SHARE),
      keyFile: `${PATHS.task}/${SPOOL_KEY_FILE}`,
    }),
    backups: NO_LOCATION,
    egress: egressRules(context.name, storeEgress),
    secretName: redis.secretName,
    storage: redisStorage(redis, claim.metadata.name),
    spoolClaim: claim,
  };
}

/** @param secretDir has a file for each key of the source's Secret */
export function redisConfig(
  { host, port, tls, serverName, sentinel }: RedisSource,
  secretDir: string,
  spool: RedisSourceConfig['spool'],
): RedisSourceConfig {
  const file = (key: string): string => `${secretDir}/${key}`;
  const login = (prefix: string): LoginFiles => ({
    usernameFile: file(`${prefix}username`),
    passwordFile: file(`${prefix}password`),
  });
  const tlsFiles = { caFile: file('ca.crt'), certFile: file('tls.crt'), keyFile: file('tls.key') };
  return {
    kind: 'redis',
    host,
    port,
    login: login(''),
    sentinel: sentinel === undefined ? null : { ...sentinel, login: login('sentinel-') },
    tls: tls ? { ...tlsFiles, serverName } : null,
    spool,
  };
}

function redisStorage({ secretName }: RedisSource, claimName: string): LocationParts {
  const volumes: object[] = [{ name: 'spool', persistentVolumeClaim: { claimName } }];
  const mounts = [mount('spool', PATHS.spool, false)];
  if (secretName !== '') {
    volumes.push(secretVolume('redis', secretName));
    mounts.push(mount('redis', PATHS.redisSecret, true));
  }
  return { volumes, mounts, environment: [] };
}

export function spoolBytes(
  { storage, numShards }: MemoryClusterSpec,
  { spoolSize }: RedisSource,
): number {
  const bytes = parseQuantity(spoolSize ?? storage.size) ?? 0;
  return spoolSize === undefined ? bytes * numShards : bytes;
}

/** The claim lacks the label `holdfast.dev/cluster`, which marks the claims that are retained and adopted. */
function spoolClaim(context: ClusterContext, bytes: number): Manifest {
  const { name, spec } = context;
  const labels = { [LABELS.managedBy]: OPERATOR_NAME, [LABELS.replicator]: name };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: ownedMetadata(context, companionName(name, 'replicator'), { labels }),
    spec: {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: `${Math.ceil(bytes / 2 ** 20)}Mi` } },
      ...withoutEmpty({ storageClassName: spec.storage.storageClassName }),
    },
  };
}
