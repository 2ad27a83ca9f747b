/**
 * Declares every field of the MemoryCluster spec. A field with the same meaning as in the MemoryDB API uses that API's
 * name in camelCase. The validation rules are in memorycluster-rules.ts, and the status is in memorycluster-status.ts.
 */
import { autoscaling } from './autoscaling/spec.ts';
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import { backupPods } from './backup-pods.ts';
import { backupLocation } from './backups.ts';
import { changeCaptures } from './capture/spec.ts';
import { external } from './external.ts';
import { follow } from './follow/spec.ts';
import { memberLimitFields } from './limits/spec.ts';
import { pointInTimeRecovery, targetFields } from './point-in-time.ts';
import {
  annotations,
  CLUSTER_ID,
  labels,
  NETWORK_ID,
  networkPeer,
  objectName,
  parameterMap,
  resources,
  toleration,
} from './schema/blocks.ts';
import {
  choice,
  defaulted,
  flag,
  integer,
  list,
  object,
  present,
  quantity,
  required,
  set,
  storedEmpty,
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';
import { dataTiering } from './tiering/spec.ts';

export const DEFAULT_STORAGE_SIZE = '1Gi';

const TIME = '([01][0-9]|2[0-3]):[0-5][0-9]';
const DAY_TIME = `(mon|tue|wed|thu|fri|sat|sun):${TIME}`;

const memoryDbFields = {
  description: defaulted(text('A free-form description of the cluster.', { maxLength: 255 }), ''),
  numShards: defaulted(
    integer('The number of shards. The 16384 hash slots are divided among them.', {
      minimum: 1,
      maximum: 500,
    }),
    1,
  ),
  numReplicasPerShard: defaulted(
    integer('The number of replicas in each shard, not counting the primary.', {
      minimum: 0,
      maximum: 5,
    }),
    1,
  ),
  nodeType: defaulted(
    text(
      'The size of the data members, as a name from the chart value nodeTypes. A type with a capacity enables data tiering. Ignored if ' +
        'resources is set.',
      { maxLength: 63, pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$' },
    ),
    '',
  ),
  dataTiering,
  engine: defaulted(choice('The engine name that INFO reports.', ['redis', 'valkey']), 'redis'),
  engineVersion: defaulted(
    choice(
      'The Redis version whose commands and behavior clients see. It does not select an image. It can be raised but ' +
        'not lowered.',
      ENGINE_VERSIONS,
    ),
    '7.2',
  ),
  parameterGroupName: objectName(
    'The ParameterGroup in the same namespace whose parameters apply. spec.parameters overrides them.',
  ),
  parameters: present(
    parameterMap(
      'Engine parameters by name, such as slowlog-max-len. An invalid value is rejected, and the applied value stays. ' +
        'status.inactiveFields lists unknown names.',
    ),
  ),
  subnetGroupName: objectName(
    'The SubnetGroup in the same namespace that selects the zones of new members. The built-in group default selects ' +
      'all zones. Ignored if topology.zones is set.',
  ),
  securityGroupIds: present(
    set(
      'Keys of the chart value securityGroups. If set, only their peers and those in access.from can connect.',
      text('A security group ID.', NETWORK_ID),
      20,
    ),
  ),
  port: defaulted(
    integer('The port for clients. Cannot be changed.', { minimum: 1024, maximum: 65535 }),
    6379,
  ),
  tlsEnabled: defaulted(
    flag(
      'Whether clients connect with TLS. Cannot be changed. Connections between members always use TLS.',
    ),
    true,
  ),
  // Version 0.3.0 reads a missing name as open-access, but rejects an empty one. A rollback therefore opens no cluster.
  aclName: storedEmpty(
    text(
      'The ACL that lists the users of the cluster. Two ACLs are built in: generated-password has the user default, whose ' +
        'password is in the connection Secret, and open-access gives every client full access without a password. If unset, ' +
        'a new cluster gets generated-password, and an existing cluster keeps the ACL in status.acl.name.',
      { maxLength: 40, pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$' },
    ),
  ),
  snapshotName: objectName(
    'The Snapshot in the same namespace to restore into a new cluster. Cannot be changed. Ignored if ' +
      'existing volumes are adopted.',
  ),
  snapshotRetentionLimit: defaulted(
    integer('The number of days to keep automatic snapshots. 0 disables automatic snapshots.', {
      minimum: 0,
      maximum: 35,
    }),
    0,
  ),
  snapshotWindow: defaulted(
    text(
      'The daily window (UTC) in which automatic snapshots start, such as 03:00-04:00. At least one hour long. If ' +
        'unset, the operator chooses an hour at night.',
      {
        maxLength: 11,
        pattern: `^(${TIME}-${TIME})?$`,
      },
    ),
    '',
  ),
  maintenanceWindow: defaulted(
    text(
      'The weekly window (UTC) for changes that restart members, such as sun:05:00-sun:06:00. At least one hour long. ' +
        'If unset, spec changes start immediately, and upgrades use a night-time hour shown in status.effective.',
      {
        maxLength: 19,
        pattern: `^(${DAY_TIME}-${DAY_TIME})?$`,
      },
    ),
    '',
  ),
  finalSnapshotName: objectName(
    'The name of a Snapshot to create when the cluster is deleted. The cluster keeps running until it is complete.',
  ),
  autoMinorVersionUpgrade: defaulted(
    flag(
      'Whether members are upgraded to the image of the operator during the maintenance window after an operator ' +
        'upgrade. This never downgrades members and never overrides spec.image.',
    ),
    true,
  ),
};

const durabilityFields = {
  durability: defaulted(
    choice(
      'sync: a write is acknowledged after a majority of the log copies have it on disk. async: a failure can lose ' +
        'the writes acknowledged in the last asyncLossBoundMs milliseconds.',
      ['sync', 'async'],
    ),
    'sync',
  ),
  reads: defaulted(
    choice(
      'lease: the primary serves reads from memory while it holds its lease. log: each read waits for the ' +
        'transaction log like a write, which is safe even if clocks stop while a virtual machine is paused. ' +
        'log requires durability sync.',
      ['lease', 'log'],
    ),
    'lease',
  ),
  ioPath: defaulted(
    choice(
      'auto: members use the native I/O module for sockets and the transaction log. portable: they use only Node, ' +
        'which is slower. A change restarts the members one at a time.',
      ['auto', 'portable'],
    ),
    'auto',
  ),
  asyncLossBoundMs: defaulted(
    integer(
      'With durability async, the maximum period of acknowledged writes that can be lost, in milliseconds. Writes wait or are rejected to keep this bound.',
      {
        minimum: 10,
        maximum: 10_000,
      },
    ),
    1000,
  ),
  transactionLog: present(
    object('The transaction log of each shard.', {
      copies: defaulted(
        integer(
          'The minimum number of log copies in each shard: 3, 5 or 7. If a shard has fewer data members, log members ' +
            'are added.',
          { minimum: 3, maximum: 7 },
        ),
        3,
      ),
      resources: resources(
        'Requests and limits of log members. Defaults to 50m of CPU and 192Mi of memory.',
      ),
      storage: present(
        object('Volumes of log members.', {
          size: quantity('The volume size of each log member. Defaults to spec.storage.size.'),
        }),
      ),
    }),
  ),
  storage: present(
    object('Volumes of data members.', {
      size: defaulted(
        quantity(
          'The volume size of each member. It can only be increased. Volumes that cannot be expanded are replaced. With data tiering, the default of 1Gi stands for the size that the capacity requires.',
        ),
        DEFAULT_STORAGE_SIZE,
      ),
      storageClassName: text(
        'The StorageClass of the volumes. If unset, the default StorageClass is used. A later change applies only to claims that have no volume yet.',
        {
          minLength: 1,
          maxLength: 253,
          pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$',
        },
      ),
      reclaimPolicy: defaulted(
        choice(
          'Whether the PersistentVolumeClaims are retained or deleted when the cluster is deleted.',
          ['Retain', 'Delete'],
        ),
        'Retain',
      ),
      adoptClusterId: defaulted(
        text(
          'The ID of a deleted cluster with the same name. This cluster adopts its claims and their data.',
          CLUSTER_ID,
        ),
        '',
      ),
      encryption: present(
        object('Encryption of log and snapshot files. Cannot be changed once set.', {
          secretName: objectName(
            'The Secret with the encryption keys. Backups use them too, unless backups.encryption is set.',
          ),
          plaintext: flag(
            'If true and secretName is unset, a new cluster may store the data of an encrypted backup or archive on unencrypted volumes.',
          ),
        }),
      ),
    }),
  ),
};

const backupFields = {
  backups: backupLocation(
    'The backup location for Snapshots of this cluster that do not set their own.',
  ),
  backupCopies: backupLocation(
    'A second location for a copy of each automatic snapshot, such as a bucket in another region. If unset, no copies are made.',
  ),
  backupPods: backupPods(
    'Settings for the pods that create, copy, verify, export, delete and restore backups, and for the archiver and the replicator. A change restarts no member.',
  ),
  snapshotSchedule: defaulted(
    text(
      'When automatic snapshots start, as a cron expression with five fields, such as "0 */6 * * *". Replaces ' +
        'snapshotWindow. Requires snapshotRetentionLimit above 0.',
      { maxLength: 255 },
    ),
    '',
  ),
  snapshotTimeZone: defaulted(
    text('The IANA time zone of snapshotSchedule, such as Europe/Berlin. Defaults to UTC.', {
      maxLength: 63,
      pattern: '^[-+_/a-zA-Z0-9]*$',
    }),
    '',
  ),
  snapshotVerifyDays: defaulted(
    integer(
      'The number of days between verifications. A verification reads the newest automatic snapshot in full. 0 disables verification.',
      { minimum: 0, maximum: 35 },
    ),
    0,
  ),
  pointInTimeRecovery,
  restoreFrom: object(
    'The backup to restore into a new cluster. Set snapshotName; or backups and manifest if the backup has no Snapshot; ' +
      'or clusterName with time or beforeFlush to restore a past state from an archive. Remove it once the cluster is available.',
    {
      snapshotName: objectName('The name of a Snapshot in the same namespace.'),
      backups: backupLocation(
        'The location of the backup or archive. With clusterName, it defaults to spec.backups of that cluster if it exists, and otherwise to that of the new cluster.',
      ),
      manifest: defaulted(
        text(
          'The path of the manifest within the backup location, as shown in status.manifest of the Snapshot. ' +
            'It can also be an RDB file, which may be compressed with gzip or zstd, or a folder of RDB files with a trailing slash.',
          {
            maxLength: 1024,
            pattern: '^([-_a-zA-Z0-9][-._a-zA-Z0-9]*(/[-_a-zA-Z0-9][-._a-zA-Z0-9]*)*/?)?$',
          },
        ),
        '',
      ),
      clusterName: defaulted(
        text('The cluster whose archive is restored. It need not exist any longer.', {
          maxLength: 40,
          pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$',
        }),
        '',
      ),
      clusterId: defaulted(
        text(
          'The ID of that cluster. Required if the location has archives of unrelated clusters with its name.',
          CLUSTER_ID,
        ),
        '',
      ),
      ...targetFields,
      expiry: defaulted(
        choice(
          'How expiry times of keys and hash fields are restored. keep: use the original times, so expired data is ' +
            'dropped. shift: use the time to live that remained when the backup was created.',
          ['keep', 'shift'],
        ),
        'keep',
      ),
      omit: set(
        'The data in RDB files that the restore may skip. It fails if it would skip any other data, and its message names the kinds.',
        text(
          'A module type such as TSDB-TYPE, or search-indexes, key-metadata, stream-producers or trailing-bytes.',
          { maxLength: 32, pattern: '^[-._a-zA-Z0-9]+$' },
        ),
        64,
      ),
    },
  ),
};

const podFields = {
  image: defaulted(
    text(
      'The container image of the members. Defaults to the image pinned in status.effective.image.',
      {
        maxLength: 1024,
        pattern: '^[^ ]*$',
      },
    ),
    '',
  ),
  imagePullSecrets: present(
    list(
      'Secrets for pulling the image.',
      object('A Secret in the same namespace.', { name: objectName('The name of the Secret.') }),
      10,
    ),
  ),
  resources: resources(
    'Requests and limits of data members. Defaults to those of nodeType, or to 100m of CPU and 512Mi of memory.',
  ),
  topology: present(
    object('The placement of members across zones.', {
      zoneSpread: choice(
        'The policy for spreading the log copies of a shard across zones. If unset, a cluster keeps its policy, and a new ' +
          'cluster gets Required if there are three zones. Setting Preferred or Disabled stops moves out of crowded zones.',
        ['Required', 'Preferred', 'Disabled'],
      ),
      zones: present(
        set(
          'The zones to use. If empty, all zones that have or get nodes are used.',
          text('A value of topology.kubernetes.io/zone.', { minLength: 1, maxLength: 63 }),
          20,
        ),
      ),
    }),
  ),
  scheduling: present(
    object('Constraints on the nodes that run members.', {
      nodeSelector: labels('Labels that the node must have.'),
      tolerations: present(list('Taints that the pods tolerate.', toleration, 20)),
      priorityClassName: objectName('The PriorityClass of the pods.'),
    }),
  ),
  podMetadata: present(
    object('Metadata to add to the pods.', {
      labels: labels('Pod labels. The prefixes holdfast.dev/ and app.kubernetes.io/ are reserved.'),
      annotations: annotations(
        'Pod annotations. The prefixes holdfast.dev/ and app.kubernetes.io/ are reserved.',
      ),
    }),
  ),
  serviceAccountName: objectName(
    'The ServiceAccount of the pods, used to authenticate to an object store. If unset, the operator creates one.',
  ),
};

const accessFields = {
  clusterMode: defaulted(
    flag(
      'true: clients see a Redis Cluster. false: standalone mode, in which clients see a single Redis and a command ' +
        'can use any keys; requires one shard. Cluster mode can be turned on later, but not off.',
    ),
    true,
  ),
  tls: present(
    object('TLS settings for client connections.', {
      issuerRef: object(
        'The cert-manager issuer that signs the server certificate. It must provide ca.crt.',
        {
          name: required(text('The name of the issuer.', { minLength: 1, maxLength: 253 })),
          kind: defaulted(text('Issuer or ClusterIssuer.', { maxLength: 63 }), 'Issuer'),
          group: defaulted(
            text('The API group of the issuer.', { maxLength: 253 }),
            'cert-manager.io',
          ),
        },
      ),
      secretName: objectName(
        'A Secret with your own tls.crt, tls.key and ca.crt, used instead of a certificate from the operator.',
      ),
      extraNames: present(
        set(
          'Additional DNS names and IP addresses for the server certificate.',
          text('A DNS name or an IP address.', {
            minLength: 1,
            maxLength: 253,
            pattern: '^[-*a-zA-Z0-9.:]+$',
          }),
          20,
        ),
      ),
      caOverlapSeconds: defaulted(
        integer(
          'How long a new CA is published to clients before it signs the server certificate, in a requested rotation ' +
            'or a change of the issuer. An automatic rotation waits at least 180 days.',
          { minimum: 0, maximum: 31_536_000 },
        ),
        120,
      ),
      clientAuth: choice(
        'Whether clients must present a certificate. If unset, they need none. To end Required, set another value.',
        ['None', 'Optional', 'Required'],
      ),
    }),
  ),
  access: present(
    object('Network access to the cluster, enforced by a NetworkPolicy.', {
      from: list(
        'The peers that the NetworkPolicy admits. If unset, it admits the namespace of the cluster, or any source if the ' +
          'cluster has its own ACL and every user must log in. Once set, the field can be changed but not removed.',
        networkPeer,
        50,
      ),
      egressRules: choice(
        'Whether the NetworkPolicy has egress rules, which allow the members to reach each other and DNS, and nothing ' +
          'else. If unset or Auto, it has them while another NetworkPolicy restricts the egress of the members.',
        ['Auto', 'Always', 'Never'],
      ),
    }),
  ),
  service: present(
    object('Settings for the Services of the cluster.', {
      labels: labels('Labels that are added to the Services for clients.'),
      annotations: annotations('Annotations that are added to the Services for clients.'),
      ipFamilyPolicy: choice(
        'The ipFamilyPolicy of the Services. If unset, Kubernetes uses its primary IP family.',
        ['SingleStack', 'PreferDualStack', 'RequireDualStack'],
      ),
    }),
  ),
  external,
};

const switchFields = {
  paused: defaulted(
    flag('If true, the operator only updates the status and keeps the primary Service current.'),
    false,
  ),
  suspend: defaulted(
    flag('If true, all pods are stopped. The claims and all other objects are kept.'),
    false,
  ),
  deletionProtection: defaulted(
    flag('If true, the cluster, its claims and its namespace cannot be deleted.'),
    false,
  ),
};

export const memoryClusterSpec = object('The desired state of the cluster.', {
  ...memoryDbFields,
  ...durabilityFields,
  ...memberLimitFields,
  ...backupFields,
  follow,
  autoscaling,
  changeCaptures,
  ...podFields,
  ...accessFields,
  ...switchFields,
});

export type MemoryClusterSpec = ValueOf<typeof memoryClusterSpec>;
