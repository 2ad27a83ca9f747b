/**
 * Declares the status of a MemoryCluster. The status holds only values that change on events; continuously changing
 * numbers are metrics. The exceptions are `pointInTimeRecovery` and `follow`, which are updated at a bounded rate.
 *
 * A tool that backs up Kubernetes objects may restore a MemoryCluster without its status, so the operator must not
 * depend on it. `effective` holds the last accepted values and the operator's one-time choices. If it is lost, the
 * operator derives the image, the resources and the zone policy from the members' StatefulSets.
 */
import { autoscalingStatus } from './autoscaling/spec.ts';
import { optionalBackupLocation } from './backups.ts';
import { followStatus } from './follow/status.ts';
import { archiveStatus, recoveryPoint } from './point-in-time.ts';
import {
  conditions,
  timestamp,
  observedGeneration,
  parameterMap,
  resources,
} from './schema/blocks.ts';
import {
  choice,
  decimal,
  flag,
  integer,
  list,
  listByKey,
  object,
  present,
  required,
  text,
} from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';
import { MAX_SUBNETS } from './subnet-group.ts';

const word = { maxLength: 63 };
const reference = { maxLength: 253 };

const endpointFields = {
  address: required(text('The host name or IP address.', reference)),
  port: required(integer('The port.', { minimum: 1, maximum: 65535 })),
};

const member = object('A member of the shard.', {
  name: required(text('The name of the member, such as shop-0001-001.', word)),
  memberId: text('The ID stored on the disk of the member.', word),
  kind: required(
    choice('data: holds the keyspace and the log. log: holds only the log.', ['data', 'log']),
  ),
  role: choice('The current role of the member. An unformed member has not joined a shard yet.', [
    'primary',
    'replica',
    'log',
    'unformed',
  ]),
  zone: text('The zone of the Kubernetes node that runs the member.', word),
  externalEndpoint: object(
    'The address that is advertised to clients outside Kubernetes.',
    endpointFields,
  ),
  voter: flag('Whether the member is a Raft voter.'),
  state: required(
    choice('The state of the member.', [
      'creating',
      'available',
      'updating',
      'unreachable',
      'deleting',
    ]),
  ),
});

const shard = object('A shard.', {
  name: required(text('The name of the shard, such as 0001.', word)),
  slots: present(
    list('The slot ranges that the shard owns.', text('A range, such as 0-5460.', word), 1024),
  ),
  state: required(
    choice('The state of the shard.', [
      'creating',
      'available',
      'degraded',
      'unavailable',
      'deleting',
    ]),
  ),
  bootstrapped: required(flag('Whether the Raft group of the shard has been created.')),
  primary: text('The name of the primary.', word),
  term: integer('The Raft term of the primary.', { minimum: 0 }),
  members: present(
    listByKey('The members of the shard.', member, { mapKey: 'name', maxItems: 20 }),
  ),
});

const effective = object(
  'The last accepted spec values, and the defaults that the operator chose once.',
  {
    numShards: integer('The number of shards.', { minimum: 0 }),
    numReplicasPerShard: integer('The number of replicas in each shard.', { minimum: 0 }),
    image: text('The image of the members.', { maxLength: 1024 }),
    fallbackImage: text(
      'The image that applies again if spec.image is removed before a member has started on it.',
      { maxLength: 1024 },
    ),
    maintenanceWindow: text('The weekly window (UTC) for deferred changes.', word),
    snapshotWindow: text('The daily window (UTC) for automatic snapshots, if one is set.', word),
    snapshotSchedule: text('The cron expression for automatic snapshots, if one is set.', {
      maxLength: 255,
    }),
    snapshotTimeZone: text('The time zone of snapshotSchedule, if one is set.', word),
    engineVersion: text('The Redis version that the cluster is compatible with.', word),
    resources: resources('Requests and limits of data members.'),
    maxmemoryBytes: integer(
      'The limit on the keys and values of each data member, in bytes. With data tiering, this is the capacity.',
      {
        minimum: 0,
      },
    ),
    maxResidentBytes: integer(
      'The part of maxmemoryBytes that can be in memory. Set only with data tiering.',
      {
        minimum: 0,
      },
    ),
    storageSize: text('The size of each volume.', word),
    zoneSpread: choice('The policy for spreading members across zones.', [
      'Required',
      'Preferred',
      'Disabled',
    ]),
    durability: choice('The durability mode of writes.', ['sync', 'async']),
    groupParameters: parameterMap('The last valid parameters of the ParameterGroup.'),
    securityGroupIds: list('The last accepted security groups.', text('An ID.', word), 20),
    groupZones: list(
      'The last valid zones of the SubnetGroup.',
      text('A zone.', word),
      MAX_SUBNETS,
    ),
  },
);

const command = object('A finished operation that was requested by annotation.', {
  name: required(text('The name of the operation.', word)),
  token: required(text('The token from the annotation, which identifies the request.', word)),
  result: required(text('The result of the operation.', reference)),
  refusedWriteMs: decimal('How long writes were unavailable, in milliseconds.', { minimum: 0 }),
  time: required(timestamp('The time when the operation finished.')),
});

const runningCommand = object('A restart or rebuild in progress.', {
  name: required(text('The name of the operation.', word)),
  token: required(text('The token from the annotation, which identifies the request.', word)),
  members: present(
    list(
      'The members for which the operation has not finished.',
      object('A member.', {
        name: required(text('The name of the member.', word)),
        uid: required(text('The UID of the pod or claim that is being replaced.', word)),
      }),
      // 500 shards with 7 voters each.
      3500,
    ),
  ),
});

export const memoryClusterStatus = object('The observed state of the cluster.', {
  observedGeneration,
  phase: choice('A summary for display. Use the conditions in automation.', [
    'creating',
    'available',
    'updating',
    'unavailable',
    'snapshotting',
    'deleting',
    'create-failed',
    'restore-failed',
  ]),
  clusterId: text('The unique ID of the cluster.', word),
  endpoint: object(
    'The endpoint for Redis Cluster clients. If clusterMode is false, it is the endpoint for all clients.',
    endpointFields,
  ),
  primaryEndpoint: object(
    'The endpoint of the primary, for clients without cluster support. Set only if the cluster has one shard.',
    endpointFields,
  ),
  externalEndpoint: object(
    'The endpoint for clients outside Kubernetes. Set once spec.external has an address.',
    endpointFields,
  ),
  connectionSecretName: text(
    'The Secret with the hosts, port, URIs and CA for clients, and with the generated password if there is one.',
    reference,
  ),
  binding: object('The connection Secret, for implementations of Service Binding.', {
    name: required(text('The name of the Secret.', reference)),
  }),
  reachableFrom: text(
    'The sources that the NetworkPolicy admits, as determined by spec.access, spec.securityGroupIds and spec.aclName.',
    {
      maxLength: 1024,
    },
  ),
  effective,
  availabilityMode: choice(
    'MultiAZ if the current placement of the members survives the loss of one zone; otherwise SingleAZ.',
    ['MultiAZ', 'SingleAZ'],
  ),
  ready: text('The number of serving shards out of all shards.', word),
  selector: text('Selects the replicas of one shard, for the scale subresource.', reference),
  // With a key, the API server would store managed fields for each member, which doubles the size of the object.
  shards: present(list('The shards.', shard, 500)),
  acl: object('The applied ACL.', {
    name: required(text('The name of the ACL, also if spec.aclName is unset.', word)),
    passwordless: flag('True if a user that is in effect needs neither a password nor a token.'),
    appliedRevision: required(
      integer('The lowest revision of the users and parameters that any member has applied.', {
        minimum: 0,
      }),
    ),
    desiredRevision: required(
      integer('The revision of the users and parameters that all members should apply.', {
        minimum: 0,
      }),
    ),
  }),
  parameterGroup: object('The ParameterGroup that all members have applied.', {
    name: required(text('The name of the group.', reference)),
    generation: required(integer('The applied generation of the group.', { minimum: 0 })),
  }),
  certificates: object('The expiry times of the certificates, and the CA rotations in progress.', {
    servingNotAfter: timestamp('The expiry time of the certificate that is presented to clients.'),
    peerNotAfter: timestamp('The earliest expiry time of the certificates used between members.'),
    clientCaNotAfter: timestamp("The expiry time of the cluster's client CA, if it is in use."),
    peerCaNotAfter: timestamp('The expiry time of the peer CA.'),
    rotations: list(
      'The CA rotations in progress.',
      object('The rotation of one CA.', {
        ca: required(choice('The CA.', ['peer', 'client'])),
        phase: required(
          choice(
            'trusting: the new CA is published. switching: the new CA signs. dropping: the old CA is being removed.',
            ['trusting', 'switching', 'dropping'],
          ),
        ),
        waitingFor: required(text('The reason that the phase has not ended.', { maxLength: 2048 })),
      }),
      2,
    ),
  }),
  pendingUpdates: object('Changes that are pending or in progress.', {
    resharding: object('The slot migration in progress.', {
      progressPercentage: required(
        decimal('The progress of the migration, in percent.', { minimum: 0, maximum: 100 }),
      ),
      slots: integer('The total number of slots to migrate.', { minimum: 0 }),
    }),
    members: present(list('The members that are not updated yet.', text('A member.', word), 500)),
    image: text('The image that is being rolled out.', { maxLength: 1024 }),
    waitingFor: text('The reason that the change is waiting.', word),
    notBefore: timestamp('The start of the maintenance window that the change is waiting for.'),
    begun: flag(
      'Whether the change has started. A started change continues outside the maintenance window.',
    ),
  }),
  autoscaling: autoscalingStatus,
  pointInTimeRecovery: archiveStatus,
  follow: followStatus,
  suspendRequestedAt: timestamp(
    'The time since which a suspension waits for the log to be archived.',
  ),
  restore: object('The backup that the cluster was restored from.', {
    place: required(text('The location of the backup.', { maxLength: 1024 })),
    manifest: required(
      text('The name of the backup manifest. Empty until the replay of an archive is complete.', {
        maxLength: 1024,
      }),
    ),
    progressPercentage: integer('The progress of the restore, in percent.', {
      minimum: 0,
      maximum: 100,
    }),
    recoveryPoint,
    request: text('Identifies the fields of restoreFrom that recoveryPoint was chosen for.', word),
    archive: {
      ...optionalBackupLocation,
      description:
        'The location of the archive, while it differs from that of the temporary backup.',
    },
    backups: {
      ...optionalBackupLocation,
      description:
        'The location of the temporary backup that is replayed from an archive. Unset once that backup is removed.',
    },
    leftOut: list(
      'Data that the cluster does not keep, such as the data of Redis modules.',
      text('A kind of skipped data.', reference),
      20,
    ),
  }),
  inactiveFields: present(
    list('Spec fields that are set but have no effect.', text('A field.', reference), 100),
  ),
  commands: present(
    list('The most recent operations that were requested by annotation.', command, 10),
  ),
  runningCommands: list('The requested operations that are in progress.', runningCommand, 2),
  lastFailover: object('The most recent change of a primary.', {
    shard: required(text('The name of the shard.', word)),
    cause: required(text('The cause of the change.', word)),
    time: required(timestamp('The time of the change.')),
  }),
  conditions,
});

export type MemoryClusterStatus = ValueOf<typeof memoryClusterStatus>;
export type ShardStatus = MemoryClusterStatus['shards'][number];
export type MemberStatus = ShardStatus['members'][number];
