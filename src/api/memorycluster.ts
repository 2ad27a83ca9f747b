/**
 * MemoryCluster: every field of its spec, declared once. Where a field means what it means in the MemoryDB
 * API it has that API's name in camelCase. Its rules are in memorycluster-rules.ts, its status in
 * memorycluster-status.ts.
 */
import { backupPlace } from './backups.ts';
import {
  annotations,
  labels,
  networkPeer,
  objectName,
  resources,
  toleration,
} from './schema/blocks.ts';
import {
  choice,
  defaulted,
  flag,
  integer,
  list,
  map,
  object,
  present,
  quantity,
  required,
  set,
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

/** Command levels, oldest first. */
export const ENGINE_VERSIONS = ['6.2', '7.0', '7.1', '7.2', '7.3'] as const;

const TIME = '([01][0-9]|2[0-3]):[0-5][0-9]';
const DAY_TIME = `(mon|tue|wed|thu|fri|sat|sun):${TIME}`;

const memoryDbFields = {
  description: defaulted(text('Free text about the cluster.', { maxLength: 255 }), ''),
  numShards: defaulted(
    integer('Number of shards, among which the 16384 slots are divided.', {
      minimum: 1,
      maximum: 500,
    }),
    1,
  ),
  numReplicasPerShard: defaulted(
    integer('Number of replicas of each shard besides its primary.', { minimum: 0, maximum: 5 }),
    1,
  ),
  nodeType: defaulted(
    text(
      'Size of the data members: a row of the table nodeTypes in the values of the chart. Ignored where ' +
        'resources are given.',
      { maxLength: 63, pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$' },
    ),
    '',
  ),
  engine: defaulted(choice('The engine that INFO names.', ['redis', 'valkey']), 'redis'),
  engineVersion: defaulted(
    choice(
      'The command level: which commands and behaviours clients see. Not an image. It can be raised, not ' +
        'lowered.',
      ENGINE_VERSIONS,
    ),
    '7.2',
  ),
  parameterGroupName: objectName('Name of a parameter group. Accepted, without effect for now.'),
  parameters: present(
    map(
      'Engine parameters by name, such as slowlog-max-len. An invalid value is refused and the applied one stays. ' +
        'status.inactiveFields lists unknown names.',
      text('The value of the parameter.', { maxLength: 256 }),
      100,
    ),
  ),
  port: defaulted(
    integer('The port for clients. Cannot be changed.', { minimum: 1024, maximum: 65535 }),
    6379,
  ),
  tlsEnabled: defaulted(
    flag('Do clients connect with TLS? Cannot be changed. Links between members always use TLS.'),
    true,
  ),
  aclName: defaulted(
    text('The ACL that decides who may do what; open-access lets everyone do everything.', {
      minLength: 1,
      maxLength: 40,
      pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$',
    }),
    'open-access',
  ),
  snapshotName: objectName(
    'The Snapshot of the same namespace that a new cluster begins with. Cannot be changed. Does nothing ' +
      'where volumes are adopted.',
  ),
  snapshotRetentionLimit: defaulted(
    integer('Days that automatic snapshots are kept; 0 means that none are made.', {
      minimum: 0,
      maximum: 35,
    }),
    0,
  ),
  snapshotWindow: defaulted(
    text(
      'Daily time (UTC) in which automatic snapshots begin, at least an hour: 03:00-04:00. When unset an hour of the ' +
        'night.',
      {
        maxLength: 11,
        pattern: `^(${TIME}-${TIME})?$`,
      },
    ),
    '',
  ),
  maintenanceWindow: defaulted(
    text(
      'Weekly time (UTC) for changes that restart members, at least an hour: sun:05:00-sun:06:00. When unset ' +
        'changes of the spec begin at once, and upgrades in an hour of some night, told in status.effective.',
      {
        maxLength: 19,
        pattern: `^(${DAY_TIME}-${DAY_TIME})?$`,
      },
    ),
    '',
  ),
  finalSnapshotName: objectName(
    'A Snapshot of this name is made when the cluster is deleted, which lives until then.',
  ),
  autoMinorVersionUpgrade: defaulted(
    flag(
      'After an upgrade of the operator: do the members get its image, in the maintenance window? Never an older ' +
        'one, nor in place of spec.image.',
    ),
    true,
  ),
};

const durabilityFields = {
  durability: defaulted(
    choice(
      'sync: a reply to a write means that it is on disk in a majority of log copies. async: the last ' +
        'asyncLossBoundMs of writes may be lost.',
      ['sync', 'async'],
    ),
    'sync',
  ),
  reads: defaulted(
    choice(
      'lease: a primary answers reads from memory while its clock says that nobody else can have been ' +
        'elected. log: each read waits for the transaction log like a write, which is right also where clocks ' +
        'stand while a virtual machine is paused; needs durability sync.',
      ['lease', 'log'],
    ),
    'lease',
  ),
  asyncLossBoundMs: defaulted(
    integer('With async: the time whose writes may be lost; past it writes wait or are refused.', {
      minimum: 10,
      maximum: 10_000,
    }),
    1000,
  ),
  transactionLog: present(
    object('The transaction log of each shard.', {
      copies: defaulted(
        integer(
          'Least number of log copies of a shard: 3, 5 or 7. Log members are added where data members ' +
            'are fewer.',
          { minimum: 3, maximum: 7 },
        ),
        3,
      ),
      resources: resources('Requests and limits of log members; 50m and 192Mi when unset.'),
      storage: present(
        object('Volumes of log members.', {
          size: quantity('Size of the volume; that of spec.storage when unset.'),
        }),
      ),
    }),
  ),
  storage: present(
    object('Volumes of data members.', {
      size: defaulted(
        quantity(
          'Size of the volume of each member. Can grow; volumes that cannot be expanded are replaced.',
        ),
        '1Gi',
      ),
      storageClassName: text(
        'The StorageClass; the default one of the Kubernetes cluster when unset.',
        {
          minLength: 1,
          maxLength: 253,
          pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$',
        },
      ),
      reclaimPolicy: defaulted(
        choice('What becomes of the claims when the cluster is deleted.', ['Retain', 'Delete']),
        'Retain',
      ),
      adoptClusterId: defaulted(
        text('The id of a deleted cluster of this name whose claims this one takes over.', {
          maxLength: 36,
          pattern: '^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})?$',
        }),
        '',
      ),
      encryption: present(
        object('Encryption of log and snapshot files. Cannot be changed once set.', {
          secretName: objectName('The Secret with the key.'),
        }),
      ),
    }),
  ),
};

const backupFields = {
  backups: backupPlace(
    'Where the snapshots of the cluster lie, unless they say otherwise themselves.',
  ),
  backupCopies: backupPlace(
    'Where a copy of each automatic snapshot goes, such as a bucket in another region; none is made when unset.',
  ),
  snapshotVerifyDays: defaulted(
    integer(
      'The newest automatic snapshot is read back whole when so many days have passed since that was done; 0: never.',
      { minimum: 0, maximum: 35 },
    ),
    0,
  ),
  restoreFrom: object(
    'The backup that a new cluster begins with: a Snapshot, or where there is none (any more) a place and a manifest.',
    {
      snapshotName: objectName('A Snapshot of the same namespace.'),
      backups: backupPlace('Where the backup lies.'),
      manifest: defaulted(
        text(
          'The name of its manifest below that place: that of status.manifest of the Snapshot. ' +
            'Or an RDB file (.rdb), or a folder of such files, with a slash at its end.',
          {
            maxLength: 1024,
            pattern: '^([-_a-zA-Z0-9][-._a-zA-Z0-9]*(/[-_a-zA-Z0-9][-._a-zA-Z0-9]*)*/?)?$',
          },
        ),
        '',
      ),
      expiry: defaulted(
        choice(
          'When keys expire, and fields of hashes. keep: at their time, so what is past is gone. shift: with as much ' +
            'time left as they had when the backup was made.',
          ['keep', 'shift'],
        ),
        'keep',
      ),
    },
  ),
};

const podFields = {
  image: defaulted(
    text('The image of the members; when unset the one pinned in status.effective.image.', {
      maxLength: 1024,
      pattern: '^[^ ]*$',
    }),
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
    'Requests and limits of data members; when unset those of nodeType, else 100m and 512Mi.',
  ),
  topology: present(
    object('Where members run.', {
      zoneSpread: choice(
        'Are the log copies of a shard spread over zones? When unset it is decided once, at creation: ' +
          'Required where there are three zones.',
        ['Required', 'Preferred', 'Disabled'],
      ),
      zones: present(
        set(
          'The zones to use; all zones of the nodes when empty.',
          text('A value of topology.kubernetes.io/zone.', { minLength: 1, maxLength: 63 }),
          20,
        ),
      ),
    }),
  ),
  scheduling: present(
    object('On which nodes members may run.', {
      nodeSelector: labels('Labels that the node must have.'),
      tolerations: present(list('Taints that the pods tolerate.', toleration, 20)),
      priorityClassName: objectName('The PriorityClass of the pods.'),
    }),
  ),
  podMetadata: present(
    object('Added to the metadata of the pods.', {
      labels: labels('Labels; keys of holdfast.dev and app.kubernetes.io are reserved.'),
      annotations: annotations('Annotations; keys of holdfast.dev are reserved.'),
    }),
  ),
  serviceAccountName: objectName(
    'ServiceAccount of the pods, for the identity at an object store; when unset one is made.',
  ),
};

const accessFields = {
  clusterMode: defaulted(
    flag(
      'true: clients speak Redis Cluster. false: they see one plain Redis, with any keys in one command; for a ' +
        'cluster of one shard. Can be turned on later, not off.',
    ),
    true,
  ),
  tls: present(
    object('The certificate that clients see.', {
      issuerRef: object(
        'The cert-manager issuer that signs it. Accepted, without effect for now.',
        {
          name: required(text('The name of the issuer.', { minLength: 1, maxLength: 253 })),
          kind: defaulted(text('Issuer or ClusterIssuer.', { maxLength: 63 }), 'Issuer'),
          group: defaulted(
            text('The API group of the issuer.', { maxLength: 253 }),
            'cert-manager.io',
          ),
        },
      ),
      secretName: objectName('A Secret with tls.crt, tls.key and ca.crt to use instead.'),
      extraNames: present(
        set(
          'More DNS names and IP addresses for the certificate.',
          text('A DNS name or an IP address.', {
            minLength: 1,
            maxLength: 253,
            pattern: '^[-*a-zA-Z0-9.:]+$',
          }),
          20,
        ),
      ),
      clientAuth: defaulted(
        choice('Must clients show a certificate?', ['None', 'Optional', 'Required']),
        'None',
      ),
    }),
  ),
  access: present(
    object('Who may open connections (a NetworkPolicy).', {
      from: list(
        'The peers that may connect; all others time out. When unset: anyone, but with open-access only the ' +
          'same namespace.',
        networkPeer,
        50,
      ),
    }),
  ),
  service: present(
    object('The Services.', {
      labels: labels('Labels that are added to the Services for clients.'),
      annotations: annotations('Annotations that are added to the Services for clients.'),
      ipFamilyPolicy: choice(
        'IPv4, IPv6 or both, as in a Service. When unset: Kubernetes decides, which means its first family.',
        ['SingleStack', 'PreferDualStack', 'RequireDualStack'],
      ),
    }),
  ),
  external: object(
    'Access from outside the Kubernetes cluster. Accepted, without effect for now.',
    {
      type: required(choice('The kind of Service of each member.', ['NodePort', 'LoadBalancer'])),
      hostTemplate: defaulted(text('The name that clients are told.', { maxLength: 253 }), ''),
    },
  ),
};

const switchFields = {
  paused: defaulted(flag('The operator only observes.'), false),
  suspend: defaulted(flag('No pods; claims and everything else stay.'), false),
  deletionProtection: defaulted(
    flag(
      'Refuses the deletion of the cluster, its claims and its namespace until this is false again.',
    ),
    false,
  ),
};

export const memoryClusterSpec = object('What the cluster shall be.', {
  ...memoryDbFields,
  ...durabilityFields,
  ...backupFields,
  ...podFields,
  ...accessFields,
  ...switchFields,
});

export type MemoryClusterSpec = ValueOf<typeof memoryClusterSpec>;
