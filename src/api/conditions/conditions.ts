/**
 * Lists every condition of a MemoryCluster with its reasons. Programs match types and reasons, so they can be added but
 * never renamed. `npm run generate` creates docs/reference/conditions.md from these tables.
 */
import type { ConditionValue } from '#api/schema/blocks.ts';
import { ARCHIVE_HEALTHY } from './archive.ts';
import { SCALING_LIMITED, SCALING_REFUSALS } from './scaling.ts';
import { BACKUP_HEALTHY } from './backups.ts';
import { CAPTURES_HEALTHY } from './captures.ts';
import { CLOCK_SKEWED, NODES_DOWN } from './machines.ts';
import { ENCRYPTION_REFUSALS } from './encryption.ts';
import { FOLLOWING } from './following.ts';
import { TLS_READY } from './tls.ts';
import { EXTERNAL_READY } from './external.ts';
import { GROUP_REFUSALS, PARAMETER_GROUP_SYNCED } from './groups.ts';
import { RESTARTABLE } from './restartable.ts';
import { TOKEN_LOGIN_READY } from './token-login.ts';

/** The meaning of a reason, with a remedy if the user can act on it. Both are Markdown. */
export type ReasonInfo = string | readonly [meaning: string, remedy: string];

export interface ConditionInfo {
  /** The meaning of the status `True`. */
  readonly meaning: string;
  readonly reasons: Readonly<Record<string, ReasonInfo>>;
}

/** True if the condition `Accepted` with this reason defers a change, which later applies by itself. */
export function isDeferral(reason: string | undefined): boolean {
  return reason === 'ShardsWait' || reason === 'EvictionRefused';
}

/** The `Invalid` reason, which all kinds share. */
export const INVALID = [
  'The API server accepted the object, but it violates a validation rule of this operator version.',
  'Fix the error in the message. If the object is correct, the CRDs are from another version: upgrade the chart.',
] as const;
const BEING_FORMED = [
  'The cluster is being created.',
  'Wait. If this persists, check the `Stalled` and `MembersReachable` conditions.',
] as const;
const SUSPENDED = [
  'The cluster is suspended, so no member is running.',
  'Set `suspend` to false to resume the cluster with its data.',
] as const;
const MAJORITY_LOST = [
  'A shard has lost its majority. It serves no clients, and the operator replaces none of its members.',
  'Restore the nodes or volumes of the missing members; the shard then resumes automatically. If they are permanently ' +
    'lost, see [Recover from quorum loss](../how-to/recover-from-quorum-loss.md) to continue with a surviving member.',
] as const;
const VOTERS_DISCONNECTED = [
  'A majority of a shard responds to the operator, but has elected no leader for 15 seconds.',
  'Allow the members to reach each other and DNS. If a policy of your network plugin denies egress, set ' +
    '`access.egressRules` to `Always`. See [Network flows](network.md).',
] as const;
const MEMBERS_UNKNOWN_REMEDY =
  'Check that the pods are running and that network policies allow the operator to reach their port 9443.';
const DATA_LOST = [
  'Every disk of a shard is empty, so its data is lost. The operator does not create the shard again.',
  'Restore its volumes if they still exist. To restart the shard empty, set `suspend` to true, delete the ConfigMap ' +
    '`<cluster>-<shard>-identity`, and set `suspend` to false.',
] as const;
const FOREIGN_VOLUME = [
  'The volumes contain the data of a deleted or different cluster.',
  'Set `storage.adoptClusterId` to the ID in the message to use that data, or delete the claims to start empty. If the message reports that one shard has no data, keep the claims and follow the message.',
] as const;
const VERSION_UNSUPPORTED = [
  'A member runs a version before 0.3.0. The members keep running, but the operator changes nothing, so it does not repair the cluster, renew its certificates or move the primary Service.',
  '[Upgrade to 0.3.0 first](../how-to/upgrade.md#clusters-before-030).',
] as const;
const NOT_ACCEPTED = [
  'The spec has a rejected field. A new cluster is not created, and a running one keeps the previous value.',
  'Fix the error in the `Accepted` condition.',
] as const;
export const CLUSTER_CONDITIONS = {
  Accepted: {
    meaning:
      'The spec is valid, and the operator applies it. In an existing cluster, a rejected field keeps its previous value ' +
      'and all other fields are applied. A new cluster waits until all fields are accepted.',
    reasons: {
      Accepted: 'The spec is accepted.',
      Invalid: [
        `${INVALID[0]} The operator does not reconcile the cluster; its members keep running.`,
        INVALID[1],
      ],
      NodeTypeUnknown: [
        '`nodeType` is not one of the configured node types.',
        'Use a node type from the message, add yours to the chart value `nodeTypes`, or set `resources`.',
      ],
      MemoryTooSmall: [
        'The memory limit leaves no memory for data.',
        'Raise `limits.memory` to at least the value in the message.',
      ],
      DowngradeRefused: [
        '`engineVersion` was lowered.',
        'Set it back to the version in the message, or higher.',
      ],
      VersionUnsupported: VERSION_UNSUPPORTED,
      ShrinkRefused: [
        '`storage.size` is smaller than the size that the existing claims request, or the capacity of data tiering was lowered.',
        'Set it to at least the size in the message.',
      ],
      CapacityRefused: [
        'The capacity of data tiering needs more memory or larger volumes, or is out of range.',
        'Set the fields in the message, or choose another capacity.',
      ],
      CaptureRefused: [
        'A size in `changeCaptures` is out of range, or the captures need more than half of the memory for keys and values.',
        'Correct the field in the message. Until then, the applied definitions stay.',
      ],
      AdoptionRefused: [
        '`storage.adoptClusterId` does not match the existing claims.',
        'Correct the ID as described in the message, or remove the field.',
      ],
      StorageClassChangeRefused: [
        '`storage.storageClassName` differs from the class of claims that have or are getting a volume. They keep their class, and only new volumes get the new one.',
        'Set it back to the class in the message, or rebuild each member that has such a claim. Delete a claim that stays Pending.',
      ],
      ChangeNotSupported: [
        'Changing this field is not supported yet.',
        'Set it back to the value in the message.',
      ],
      ...ENCRYPTION_REFUSALS,
      SnapshotNotReady: [
        'The Snapshot named in `snapshotName` does not exist or is not complete. A new cluster waits for it.',
        'Create or fix the Snapshot. To restore a backup that has no Snapshot, create the cluster again with `restoreFrom`.',
      ],
      NoPlace: [
        'The location of the archive in `restoreFrom` is unknown, because neither cluster has `spec.backups`.',
        'Set `restoreFrom.backups`.',
      ],
      ...SCALING_REFUSALS,
      ParameterInvalid: [
        'A value in `parameters` is invalid, or an unknown name replaced an applied parameter. The applied value stays.',
        'Correct the value or name in the message. To remove a parameter and add an unknown one, apply two changes.',
      ],
      EvictionRefused: [
        'The new `maxmemory-policy` can evict more keys than the applied one, and a restart or a slot migration is pending.',
        'Wait for the rolling update or the slot migration, after which the policy applies. To evict keys now, run `holdfast apply-now`. If restarts wait for the maintenance window, the first `apply-now` only starts them.',
      ],
      ...GROUP_REFUSALS,
      NameInvalid: [
        '`tls.extraNames` contains an invalid IP address. The certificate is issued without it.',
        'Correct or remove the address.',
      ],
      ScheduleInvalid: [
        '`snapshotSchedule` or `snapshotTimeZone` is invalid, or the schedule would keep too many snapshots.',
        'Correct the field that the message names.',
      ],
      WindowTooShort: [
        'A maintenance or snapshot window is shorter than one hour.',
        'Make the window at least one hour long.',
      ],
    },
  },
  Ready: {
    meaning: 'All 16384 slots are served, and at least one user can connect.',
    reasons: {
      AllSlotsServed: 'Each shard has a primary that serves its slots.',
      Creating: BEING_FORMED,
      Restoring: [
        'The cluster is being restored from a backup.',
        'Wait. `status.restore` shows the progress, and the `Stalled` condition reports any blocker.',
      ],
      Resuming: [
        'The members are starting after a suspension.',
        'Wait. If this persists, check the `Stalled` and `MembersReachable` conditions.',
      ],
      ShardUnavailable: [
        'A shard has no serving primary, or its last data member is terminating.',
        'Wait: failover takes seconds. If this persists, check the `QuorumHealthy` and `Stalled` conditions.',
      ],
      NobodyAdmitted: [
        'The ACL does not exist or has no enabled user.',
        'Run `kubectl holdfast users` to find the missing item: the ACL named in `aclName`, a User in it whose access ' +
          'string contains `on`, or the password Secret of that User.',
      ],
      NotAccepted: NOT_ACCEPTED,
      Suspended: SUSPENDED,
      MembersUnknown: [
        "The operator cannot reach a shard's primary, although its pod is ready. The cluster may still be serving clients.",
        MEMBERS_UNKNOWN_REMEDY,
      ],
    },
  },
  QuorumHealthy: {
    meaning: 'A majority of the voters of each shard is running and has elected a leader.',
    reasons: {
      AllVotersHealthy: 'Every voter is reachable and in contact with its leader.',
      VoterMissing: [
        'A voter is unreachable or has no contact with its leader, but every shard still has a majority.',
        'Wait for the member to restart. If this persists, check the pod named in the message: the shard may lose its ' +
          'majority if another voter fails.',
      ],
      Electing: ['A shard has no leader at the moment.', 'Wait: an election takes seconds.'],
      VotersDisconnected: VOTERS_DISCONNECTED,
      MembersUnknown: [
        'The pods of a shard are ready, but the operator cannot reach a majority of them. The shard may still be serving clients.',
        MEMBERS_UNKNOWN_REMEDY,
      ],
      MajorityLost: MAJORITY_LOST,
      DataLost: DATA_LOST,
      Creating: BEING_FORMED,
      Suspended: SUSPENDED,
    },
  },
  SlotsAssigned: {
    meaning: 'Every slot belongs to a shard.',
    reasons: {
      AllAssigned: 'Every slot belongs to a shard.',
      Bootstrapping: [
        'Shards are being created or adopted. A shard is formed when all of its members respond, and its primary then reports its slots.',
        'Wait. If this persists, check the `Stalled`, `QuorumHealthy` and `MembersReachable` conditions.',
      ],
      Unassigned: [
        'Some slots belong to no shard, because the disks of their shard were lost or were not adopted.',
        'Set `numShards` to one more than the number of shards in the status, and remove `storage.adoptClusterId`. The new shard takes these slots and starts empty. The old volumes cannot be used afterwards.',
      ],
      ForeignVolume: FOREIGN_VOLUME,
      IdentityConflict: [
        'The volume of a member or the bootstrap record of a shard belongs to another cluster.',
        'Attach the correct volume to the member named in the message, or delete its claim and its pod to replace it ' +
          'with a new member. If the message names a bootstrap record, the ConfigMap `CLUSTER-SHARD-identity` is from ' +
          'another cluster.',
      ],
    },
  },
  ZoneSpread: {
    meaning: 'Each shard keeps a majority when any one zone is lost.',
    reasons: {
      Spread: 'No zone holds a majority of any shard.',
      Concentrated: [
        'One zone holds a majority of a shard.',
        'Set `topology.zoneSpread` to `Required`, and make room in the other zones. The operator then moves members there.',
      ],
      TooFewZones: [
        'The members are in fewer than three zones.',
        'Set `topology.zoneSpread` to `Required`, and provide nodes in three zones. The operator then moves members there.',
      ],
      ZonesUnknown: [
        'The members are not scheduled yet, or their nodes have no zone label.',
        'Wait until the pods are running. The zone of a node is its label `topology.kubernetes.io/zone`.',
      ],
      Disabled: '`topology.zoneSpread` is `Disabled`, and a zone holds a majority of a shard.',
    },
  },
  StorageFits: {
    meaning: 'The volumes are large enough for two snapshots of the memory and the log.',
    reasons: {
      Fits: 'The volumes are large enough. If larger ones would raise `maxmemory` above 27 GiB, the message has their size.',
      DiskFull: [
        'A member has no free space for its log. If the primary or a majority has none, writes are rejected; reads ' +
          'and deletes still work.',
        'Raise `storage.size` (and `transactionLog.storage.size`, if set), or delete keys. Do not restart a member ' +
          'until it has free space.',
      ],
      TooSmall: [
        'The volumes are too small for the memory limit, so `maxmemory` was lowered to fit them.',
        'Raise `storage.size` (and `transactionLog.storage.size`, if set) to the size in the message. If you already did, ' +
          'the volumes have not grown yet. If `Stalled` reports that they cannot grow, give the members new volumes.',
      ],
    },
  },
  ACLSynced: {
    meaning: 'The users of the ACL are applied on every member.',
    reasons: {
      Synced: 'The users of the ACL are applied on every member.',
      Applying: [
        'The latest users are not yet applied on every member.',
        'Wait. A shard without a primary applies them after it elects one.',
      ],
      ACLNotFound: [
        'The ACL does not exist. The last applied users stay in effect.',
        'Create the ACL, or set `aclName` to an existing one.',
      ],
      ACLNotReady: [
        'Some users in the ACL are not ready. The valid parts of their specs apply.',
        'Run `kubectl holdfast users`, or check the conditions of the Users named in the message.',
      ],
      UserRefused: [
        'A member ignores a user because it does not support one of its rules.',
        'Remove the rule from the access string, or upgrade the members to a newer image.',
      ],
    },
  },
  TokenLoginReady: TOKEN_LOGIN_READY,
  CapturesHealthy: CAPTURES_HEALTHY,
  ParameterGroupSynced: PARAMETER_GROUP_SYNCED,
  TLSReady: TLS_READY,
  ExternalReady: EXTERNAL_READY,
  MembersReachable: {
    meaning: 'The operator can reach every member.',
    reasons: {
      AllReachable: 'Every member responds.',
      Unreachable: [
        'A member does not respond.',
        'Check that its pod is running and that network policies allow the operator to reach its port 9443.',
      ],
      Suspended: SUSPENDED,
    },
  },
  BackupHealthy: BACKUP_HEALTHY,
  ArchiveHealthy: ARCHIVE_HEALTHY,
  Following: FOLLOWING,
  Restartable: RESTARTABLE,
  Paused: {
    meaning:
      'The operator only updates the status and the role labels that the primary Service selects.',
    reasons: {
      PausedBySpec: [
        '`paused` is true, so the operator repairs nothing.',
        'Set it to false when you are done.',
      ],
      NotPaused: 'The operator manages the cluster normally.',
    },
  },
  Reconciling: {
    meaning: 'The operator is applying a change.',
    reasons: {
      Creating: BEING_FORMED,
      Updating: 'Users are being applied.',
      SuspensionUnsafe:
        'A suspension waits until every member can start again. See the condition `Restartable`.',
      AwaitingArchive:
        'A suspension waits until the log is archived, for at most a minute beyond the archive interval.',
      ReplacingMember: 'A member that lost its disk is being replaced.',
      ChangingMembers: [
        'Members are being added or removed because `numReplicasPerShard` or `transactionLog.copies` was changed.',
        'Wait: new members receive the log before old members leave. If this persists, check the `Stalled` condition ' +
          'for missing capacity. You can revert the change at any time.',
      ],
      Resharding: [
        'Slots are migrating to balance the shards. All slots are served during the migration.',
        'Wait. `status.pendingUpdates.resharding` shows the progress, and the message reports any blocker.',
      ],
      RollingOut: [
        'Members are being restarted one by one.',
        'Wait. `status.pendingUpdates` shows what the rollout is waiting for.',
      ],
      Restarting: [
        'Members are being restarted one by one, as requested by the annotation `holdfast.dev/restart`.',
        'Wait. If this persists, fix the unhealthy member or remove the annotation.',
      ],
      Rebuilding: [
        'A member is getting a new volume, as requested by the annotation `holdfast.dev/rebuild`.',
        'Wait: a healthy member is rebuilt only when all other members are healthy and no other change is in progress.',
      ],
      ReplacingVolumes: [
        'Volumes are replaced one by one, because their StorageClass cannot expand them or their members move to other zones.',
        'Wait. If this persists, fix the unhealthy member. If a disk is full, delete keys first.',
      ],
      GrowingVolumes: [
        '`storage.size` was raised, and the volumes are being expanded. The members keep serving.',
        'Wait. If this persists, run `kubectl describe pvc` on a claim named in the message.',
      ],
    },
  },
  Stalled: {
    meaning:
      'The operator cannot make progress until you intervene. After a suspension or an adoption, a majority has five minutes to start.',
    reasons: {
      Invalid: INVALID,
      VersionUnsupported: VERSION_UNSUPPORTED,
      NotAccepted: NOT_ACCEPTED,
      NameTaken: [
        'An object that the cluster needs already exists and has another owner.',
        'Delete the object named in the message, or use another name for the cluster.',
      ],
      Refused: [
        'The API server rejects an object that the cluster needs. Only the steps that depend on this object are blocked.',
        'Fix the spec value, quota, policy or operator permission named in the message. The operator retries within 30 s.',
      ],
      DeletionProtected: [
        'The cluster or its CRD was deleted while `deletionProtection` was set. The cluster keeps running.',
        'Set `deletionProtection` to false to complete the deletion. To keep the data, first make sure that ' +
          '`storage.reclaimPolicy` is `Retain`, and adopt the volumes afterwards.',
      ],
      FinalSnapshotMissing: [
        'The cluster was deleted, and keeps running until its final Snapshot is complete.',
        'Fix the error in the message. Delete a failed Snapshot to retry, change `finalSnapshotName` if the name is ' +
          'taken, or clear it to delete the cluster without a final Snapshot.',
      ],
      ArchiveIncomplete: [
        'The cluster was deleted with `reclaimPolicy: Delete`, and keeps running until its last writes are archived.',
        'Fix the fault in the condition `ArchiveHealthy`, set `storage.reclaimPolicy` to `Retain`, or remove `pointInTimeRecovery`.',
      ],
      FollowFailed: [
        'The new cluster cannot copy the source in `spec.follow`.',
        'Fix the error in the message. The condition `Following` has its reason.',
      ],
      RestoreFailed: [
        'The backup cannot be restored, and none of its data is served. The operator retries every few minutes, ' +
          'and immediately when the spec changes.',
        'Fix the error in the message. You can change the backup location but not `restoreFrom.manifest`. If the backup ' +
          'is too large, raise the memory limit. If an archive was refused, correct the time or `clusterId` in `restoreFrom`.',
      ],
      ForeignVolume: FOREIGN_VOLUME,
      MajorityLost: MAJORITY_LOST,
      VotersDisconnected: VOTERS_DISCONNECTED,
      DataLost: DATA_LOST,
      ZoneUnavailable: [
        'A member is bound to a zone that has no usable node.',
        'Add or repair a node in that zone.',
      ],
      Unschedulable: [
        'A pod cannot be scheduled.',
        'Add capacity, or change the resources, taints or selectors that the scheduler reports in the message.',
      ],
      ChangeBlocked: [
        'The new pod of a changed member would fit no node or be rejected. The member keeps running, and no volume grows.',
        'Wait for your node autoscaler, add a node, fix the quota or policy in the message, or revert the change.',
      ],
      PodRefused: [
        'A quota, limit or policy prevents the creation of a pod.',
        'Raise the quota or change the policy named in the message. Kubernetes retries with a backoff of up to ' +
          '17 minutes, or immediately after `kubectl annotate statefulset <member> --overwrite retry=$RANDOM`.',
      ],
      VolumeUnavailable: [
        'No volume can be provisioned for a claim.',
        'Set or correct `storage.storageClassName`, or create a default StorageClass. The operator recreates the unbound ' +
          'claims. If a provisioner is already working on a claim, repair the provisioner or delete that claim yourself.',
      ],
      ImageUnavailable: [
        'The image of a member cannot be pulled.',
        'Correct `image` (in the spec or in the chart values) or `imagePullSecrets`.',
      ],
      ContainerFailing: [
        'The container of a member does not start, or exits soon after each start.',
        'Read its log with `kubectl logs <pod> --previous`. After `OOMKilled`, raise `resources.limits.memory`. If it ' +
          'never started, the message names the missing Secret or volume.',
      ],
    },
  },
  NodesDown: NODES_DOWN,
  ClockSkewed: CLOCK_SKEWED,
  ScalingLimited: SCALING_LIMITED,
  CPULimited: {
    meaning: 'A CPU limit is set.',
    reasons: {
      LimitSet: [
        '`resources.limits.cpu` is set. A throttled member may lose its lease.',
        'Remove the CPU limit and keep the request.',
      ],
    },
  },
  ProtectionIncomplete: {
    meaning: '`deletionProtection` is set but is only partly enforced.',
    reasons: {
      NoAdmissionPolicy: [
        'The chart was installed without its admission policy. A finalizer keeps a deleted cluster running, but its ' +
          'claims and its namespace can be deleted.',
        'Have a cluster administrator upgrade the chart with `admissionPolicy.create` set to true.',
      ],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;

type Table = Readonly<Record<string, ConditionInfo>>;
/** The condition types of a table. */
export type ConditionType<T extends Table> = keyof T & string;
/** The reasons of one condition type. */
export type ReasonOf<T extends Table, C extends keyof T> = keyof T[C]['reasons'] & string;

export type ClusterConditionType = ConditionType<typeof CLUSTER_CONDITIONS>;

/** Conditions that are present only while they are true, as kstatus requires. All others are always present. */
export const ONLY_WHILE_TRUE: readonly ClusterConditionType[] = [
  'Reconciling',
  'Stalled',
  'NodesDown',
  'ClockSkewed',
  'ScalingLimited',
  'CPULimited',
  'ProtectionIncomplete',
];

/** A condition as computed by a controller. {@link mergeConditions} adds the transition time. */
export type ConditionIntent<T extends Table> = {
  [C in ConditionType<T>]: {
    readonly type: C;
    readonly status: 'True' | 'False' | 'Unknown';
    readonly reason: ReasonOf<T, C>;
    readonly message: string;
  };
}[ConditionType<T>];

/** Lower than the schema's limit, so that a long quoted error can never make a status update fail. */
const MAX_MESSAGE_CHARACTERS = 1000;

function bounded(message: string): string {
  if (message.length <= MAX_MESSAGE_CHARACTERS) return message;
  return `${message.slice(0, MAX_MESSAGE_CHARACTERS - 1).toWellFormed()}…`;
}

/**
 * Returns the conditions to write to the status. Each intent keeps its `lastTransitionTime` if its status is unchanged.
 * Conditions that are not in `intents` are dropped.
 * @param now the current time in RFC 3339 format.
 */
export function mergeConditions<T extends Table>(
  current: readonly ConditionValue[],
  intents: readonly ConditionIntent<T>[],
  generation: number,
  now: string,
): readonly ConditionValue[] {
  return intents.map(({ type, status, reason, message }) => {
    const before = current.find((condition) => condition.type === type);
    const lastTransitionTime = before?.status === status ? before.lastTransitionTime : now;
    return {
      type,
      status,
      observedGeneration: generation,
      lastTransitionTime,
      reason,
      message: bounded(message),
    };
  });
}
