/**
 * Every condition that status may show and every reason for it: words that programs match, so they are
 * only added to, never renamed. docs/CONDITIONS.md is made of these tables by `npm run generate`.
 */
import type { ConditionValue } from '#api/schema/blocks.ts';

/** What it tells a person; with what there is to do about it, where there is anything. Markdown. */
export type ReasonInfo = string | readonly [meaning: string, remedy: string];

export interface ConditionInfo {
  /** What `True` means. */
  readonly meaning: string;
  readonly reasons: Readonly<Record<string, ReasonInfo>>;
}

/** Of an object of any kind. */
export const INVALID = [
  'The API server took the object, but it breaks a rule of this version.',
  'Correct what the message names. If it is right, the CRDs are of another version: upgrade the chart.',
] as const;
const BEING_FORMED = [
  'The cluster is being formed.',
  'Wait. If it lasts, `Stalled` and `MembersReachable` say why.',
] as const;
const SUSPENDED = [
  'The cluster is suspended: no member runs.',
  'Set `suspend` to false to have it back with its data.',
] as const;
const MAJORITY_LOST = [
  'A shard has lost its majority: it serves nobody, and no member is replaced.',
  'Bring back the nodes or volumes of the members that are missing; it goes on by itself. If they are lost for good: ' +
    '[OPERATING.md](OPERATING.md#a-shard-that-lost-its-majority) says how it goes on with who is left.',
] as const;
const DATA_LOST = [
  'Every disk of a shard is empty: what it held is lost. Nothing is formed in its place.',
  'Bring its volumes back if there are any. To begin the shard empty, set `suspend` to true, delete the ConfigMap ' +
    '`<cluster>-<shard>-identity`, and set `suspend` to false.',
] as const;
const FOREIGN_VOLUME = [
  'Volumes hold the data of a cluster that was deleted, or of another one.',
  'Set `storage.adoptClusterId` to the id in the message to go on with that data, or delete the claims to begin empty.',
] as const;
const NOT_ACCEPTED = [
  'A new cluster waits for a spec that is accepted whole.',
  'Correct what the condition `Accepted` names.',
] as const;
const ENCRYPTION_KEY_LINES = 'lines of a key id and 64 hexadecimal digits';

export const CLUSTER_CONDITIONS = {
  Accepted: {
    meaning:
      'The spec is valid and is what the operator works towards. Of a cluster that is there a refused field stays as ' +
      'it was, and everything else is carried out; a new one waits.',
    reasons: {
      Accepted: 'The spec is in force.',
      Invalid: [`${INVALID[0]} Nothing is done for the cluster; its members go on.`, INVALID[1]],
      NodeTypeUnknown: [
        '`nodeType` is not in the table of the operator.',
        'Use one that the message names, add it to `nodeTypes` in the values of the chart, or set `resources`.',
      ],
      MemoryTooSmall: [
        'The memory limit leaves nothing for data.',
        'Raise `limits.memory` to what the message names, or more.',
      ],
      DowngradeRefused: [
        '`engineVersion` was lowered.',
        'Set it back to the version in the message, or higher.',
      ],
      ShrinkRefused: [
        '`storage.size` is less than what the claims ask for.',
        'Set it to the size in the message, or more.',
      ],
      AdoptionRefused: [
        '`storage.adoptClusterId` does not fit the claims that are there.',
        'Correct the id or the shape, as the message says, or take the field out.',
      ],
      StorageClassChangeRefused: [
        '`storage.storageClassName` was changed.',
        'Set it back to the class in the message.',
      ],
      ChangeNotSupported: [
        'This field cannot be changed yet.',
        'Set it back to the value in the message.',
      ],
      SecretNotFound: [
        'The Secret of `storage.encryption` does not exist.',
        `Create it, with a key \`key\` that holds ${ENCRYPTION_KEY_LINES}.`,
      ],
      SecretInvalid: [
        'The Secret of `storage.encryption` has no valid key.',
        `Put ${ENCRYPTION_KEY_LINES} under its key \`key\`.`,
      ],
      SnapshotNotReady: [
        'The Snapshot of `snapshotName` does not exist or is not complete; a new cluster waits for it.',
        'See to the Snapshot. For a backup without one there is `restoreFrom`, in a cluster that is made anew.',
      ],
      ShardsWait: [
        '`numShards` was changed, and something else comes first.',
        'Wait for what the message names. If it is the version of a member, let the cluster follow to the newest image.',
      ],
      DataTooLarge: [
        '`numShards`, `resources` or `nodeType` was lowered, and the data does not fit into what would be left.',
        'The message has the numbers. Ask for more, or delete data.',
      ],
      ParameterInvalid: [
        'A value in `parameters` is invalid, or an unknown name replaced an applied parameter. The applied value stays.',
        'Correct the value or name in the message. To remove a parameter and add an unknown one, apply two changes.',
      ],
      NameInvalid: [
        '`tls.extraNames` has an address that is none; the certificate is made without it.',
        'Correct or remove it.',
      ],
      WindowTooShort: ['A window is shorter than an hour.', 'Make it an hour or longer.'],
    },
  },
  Ready: {
    meaning: 'All 16384 slots are served, and somebody may connect.',
    reasons: {
      AllSlotsServed: 'Each shard has a primary that serves its slots.',
      Creating: BEING_FORMED,
      Restoring: [
        'The cluster begins with a backup, which its members are being given.',
        'Wait. `status.restore` says how far it is, and `Stalled` what is in the way.',
      ],
      ShardUnavailable: [
        'A shard has no primary that serves.',
        'Wait: a replica takes over within seconds. If it lasts, `QuorumHealthy` and `Stalled` say why.',
      ],
      NobodyAdmitted: [
        'The ACL does not exist or admits no user.',
        '`kubectl holdfast users` says what is missing: the ACL of `aclName`, a User in it whose access string says `on`, ' +
          'or the Secret with its password.',
      ],
      NotAccepted: NOT_ACCEPTED,
      Suspended: SUSPENDED,
      MembersUnknown: [
        'No member answers the operator. Clients may be served all the same.',
        'See that the pods run, and that the operator reaches their port 9443 (network policies).',
      ],
    },
  },
  QuorumHealthy: {
    meaning: 'In each shard a majority of voters is in touch.',
    reasons: {
      AllVotersHealthy: 'Every voter is in touch.',
      VoterMissing: [
        'A voter is missing, but no majority is lost.',
        'Wait: it is started again. If it lasts, look at the pod that the message names: the next one that is lost may ' +
          'cost the majority.',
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
        'Shards are being formed, each when all of its members answer.',
        'Wait. If it lasts, `Stalled` and `MembersReachable` say why.',
      ],
      Unassigned: [
        'Slots belong to no shard: the disks of the one that had them were lost, or left behind.',
        'Raise `numShards` by one: the new shard begins with them, empty. Its volumes, if there are any, cannot come back.',
      ],
      ForeignVolume: FOREIGN_VOLUME,
      IdentityConflict: [
        'The volume of a member, or the record of a shard, is of another cluster.',
        'Give the member that the message names its own volume, or delete its claim and its pod: it comes back as a ' +
          'new member.',
      ],
    },
  },
  ZoneSpread: {
    meaning: 'Each shard keeps a majority when any one zone is lost.',
    reasons: {
      Spread: 'No zone holds a majority of any shard.',
      Concentrated: [
        'A zone holds a majority of a shard.',
        'See that the other zones have room. Members stay where their volumes are: delete claim and pod of one that is ' +
          'too many, and it is made again elsewhere.',
      ],
      TooFewZones: [
        'The members are in fewer than three zones.',
        'Add nodes in other zones, if there are to be three. Members stay where their volumes are.',
      ],
      ZonesUnknown: [
        'Members are not placed yet, or nodes have no zone.',
        'Wait until the pods run. Nodes tell their zone by the label `topology.kubernetes.io/zone`.',
      ],
      Disabled: '`topology.zoneSpread` is `Disabled`, and a zone holds a majority of a shard.',
    },
  },
  StorageFits: {
    meaning: 'The volumes hold two images of the memory and the log.',
    reasons: {
      Fits: 'The volumes are large enough.',
      DiskFull: [
        'A member has no room for more of the log. When the primary or a majority has none, writes are refused; reads ' +
          'and deletes go on.',
        'Raise `storage.size` (and `transactionLog.storage.size`, where it is set), or delete keys. Restart no member ' +
          'before it has room.',
      ],
      TooSmall: [
        'The volumes are too small for the memory; `maxmemory` has been lowered to what they hold.',
        'Raise `storage.size` (and `transactionLog.storage.size`, where it is set) to what the message names. If that was ' +
          'done, the volumes have not grown yet; where `Stalled` says that they cannot, give members new ones.',
      ],
    },
  },
  ACLSynced: {
    meaning: 'Every member has the users of the ACL.',
    reasons: {
      Synced: 'Every member has the users of the ACL.',
      Applying: [
        'Not every member has the latest users yet.',
        'Wait. A shard without a primary gets them when it has one.',
      ],
      ACLNotFound: [
        'The ACL does not exist; the last applied users stay.',
        'Create it, or name another in `aclName`.',
      ],
      ACLNotReady: [
        'The ACL names users that are not usable; what was last applied of them stays.',
        '`kubectl holdfast users` says what is wrong with each, as do the conditions of the Users in the message.',
      ],
      UserRefused: [
        'A member leaves a user out because it does not know one of its rules.',
        'Take the rule out of the access string, or have the members follow to a newer image.',
      ],
    },
  },
  TLSReady: {
    meaning: 'Every certificate is there and valid.',
    reasons: {
      Issued: 'Every certificate is there and valid.',
      Issuing: ['Certificates are being made.', 'Wait: it takes seconds.'],
      SecretNotFound: ['The Secret of `tls.secretName` does not exist.', 'Create it.'],
      SecretInvalid: [
        'The Secret of `tls.secretName` has no valid certificate.',
        'Give it `tls.crt`, the `tls.key` that belongs to it, and `ca.crt`.',
      ],
      Expired: [
        'The certificate of `tls.secretName` has ended: clients refuse it (`certificate has expired`).',
        'Renew `tls.crt` and `tls.key` in that Secret. Members take it within a minute or two, without a restart.',
      ],
      Disabled: 'Clients connect without TLS; the links between members are still encrypted.',
      IssuerNotSupported: [
        '`tls.issuerRef` is not supported yet; the certificate is signed by a CA of the cluster.',
        'Take the field out, or name a certificate of your own in `tls.secretName`.',
      ],
    },
  },
  MembersReachable: {
    meaning: 'The operator can ask every member.',
    reasons: {
      AllReachable: 'Every member answers.',
      Unreachable: [
        'A member does not answer.',
        'See that its pod runs, and that the operator reaches its port 9443 (network policies).',
      ],
      Suspended: SUSPENDED,
    },
  },
  BackupHealthy: {
    meaning: 'Automatic snapshots succeed, and their copies.',
    reasons: {
      NotConfigured: 'No automatic snapshots are asked for.',
      NotYet: 'The time of the first one has not come.',
      Succeeding: 'The last one is complete.',
      NoPlace: ['Nobody has said where they lie.', 'Set `spec.backups`.'],
      LastFailed: [
        'The last one failed. In the same window it is tried three times.',
        'See to what the message names; `kubectl describe snapshot` has more.',
      ],
      Overdue: [
        'None was made for two days.',
        'See that the operator runs and that the cluster is served in its `snapshotWindow`.',
      ],
      NotWhole: [
        'The last one that was read back is not whole, or could not be read.',
        'See to what the message names, and make another Snapshot, with `verify`. The next automatic one is read back at once.',
      ],
      CopyFailed: [
        'The last one is complete, and its copy for `backupCopies` is not. It is tried three times.',
        'See to what the message names; `kubectl describe snapshot` has more.',
      ],
    },
  },
  Paused: {
    meaning: 'The operator only observes.',
    reasons: {
      PausedBySpec: [
        '`paused` is true: nothing is repaired.',
        'Set it to false when you are done.',
      ],
      NotPaused: 'The operator works.',
    },
  },
  Reconciling: {
    meaning: 'The operator is at work.',
    reasons: {
      Creating: BEING_FORMED,
      Updating: 'Users are being applied.',
      ReplacingMember: 'A member that lost its disk is being made a new one.',
      ChangingMembers: [
        'Shards are getting other members: `numReplicasPerShard` or `transactionLog.copies` was changed.',
        'Wait: new members get the log before others leave. If it lasts, `Stalled` says what there is no room for; the ' +
          'change can be taken back at any time.',
      ],
      Resharding: [
        'Slots move to other shards, so that each has its share. All of them are served meanwhile.',
        'Wait. `status.pendingUpdates.resharding` says how far it is, and the message what is in the way.',
      ],
      RollingOut: [
        'Members are being restarted one by one.',
        'Wait. `status.pendingUpdates` says what it waits for.',
      ],
      Restarting: [
        'Members are being restarted one by one, as `holdfast.dev/restart` has ordered.',
        'Wait. If it lasts, see to the member that is not healthy, or remove the annotation.',
      ],
      Rebuilding: [
        'A member gets a new volume, as `holdfast.dev/rebuild` has ordered.',
        'Wait: a healthy member goes when all others are healthy and no other change is under way.',
      ],
      ReplacingVolumes: [
        '`storage.size` was raised, and the StorageClass cannot expand volumes: members get new ones, one by one.',
        'Wait. If it lasts, see to the member that is not healthy; on a full disk delete keys first.',
      ],
      GrowingVolumes: [
        '`storage.size` was raised, and volumes are not as large yet. Members serve on.',
        'Wait. If it lasts, `kubectl describe pvc` on a claim that the message names says why.',
      ],
    },
  },
  Stalled: {
    meaning: 'The operator cannot go on without help.',
    reasons: {
      Invalid: INVALID,
      NotAccepted: NOT_ACCEPTED,
      NameTaken: [
        'An object that the cluster needs exists and belongs to somebody else.',
        'Remove the object that the message names, or give the cluster another name.',
      ],
      Refused: [
        'The API server refuses an object that the cluster needs; only what depends on it waits.',
        'Put right what the message says: a quota, a policy, a right of the operator. It is tried again within 30 s.',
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
      RestoreFailed: [
        'The backup cannot be brought to the members. Nothing of it is served. It is tried again every few minutes, ' +
          'and at once when the spec changes.',
        'See to what the message names. Of a place only `restoreFrom.manifest` is fixed; where it does not fit, raise ' +
          'the memory.',
      ],
      ForeignVolume: FOREIGN_VOLUME,
      MajorityLost: MAJORITY_LOST,
      DataLost: DATA_LOST,
      ZoneUnavailable: [
        'A member is bound to a zone that has no node for it.',
        'Add a node in that zone, or make one usable again.',
      ],
      Unschedulable: [
        'A pod cannot be scheduled.',
        'Make room, or change what the scheduler names in the message: resources, taints, selectors.',
      ],
      PodRefused: [
        'A pod is not made: a quota, a limit or a policy forbids it.',
        'Raise the quota or change the policy that the message names. Kubernetes tries again after ever longer waits, up to ' +
          '17 minutes, or at once after `kubectl annotate statefulset <member> --overwrite retry=$RANDOM`.',
      ],
      VolumeUnavailable: [
        'A claim gets no volume.',
        'See that the StorageClass exists and can make volumes; the message has its words. A cluster that never ' +
          'had data can be deleted, its claims too, and made again with another `storage.storageClassName`.',
      ],
      ImageUnavailable: [
        'The image of a member cannot be pulled.',
        'Correct `image` (or that of the chart), or the `imagePullSecrets` that it needs.',
      ],
      ContainerFailing: [
        'The container of a member does not start, or ends soon after each start.',
        'Read its log: `kubectl logs <pod> --previous`. After `OOMKilled` raise `resources.limits.memory`. Where it ' +
          'never ran, the message names the Secret or the volume that it lacks.',
      ],
    },
  },
  CPULimited: {
    meaning: 'A CPU limit is set.',
    reasons: {
      LimitSet: [
        '`resources.limits.cpu` is set: a member that is throttled may lose its lease.',
        'Remove the limit, and keep the request.',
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

/** Conditions that are there only while they are true (kstatus); all others are always there. */
export const ONLY_WHILE_TRUE: readonly ClusterConditionType[] = [
  'Reconciling',
  'Stalled',
  'CPULimited',
  'ProtectionIncomplete',
];

/** A condition as the controllers decide it; {@link mergeConditions} adds the times. */
export type ConditionIntent<T extends Table> = {
  [C in ConditionType<T>]: {
    readonly type: C;
    readonly status: 'True' | 'False' | 'Unknown';
    readonly reason: ReasonOf<T, C>;
    readonly message: string;
  };
}[ConditionType<T>];

/** The schema admits more: what a message quotes of others must never keep a status from being written. */
const MOST_MESSAGE_CHARACTERS = 1000;

function bounded(message: string): string {
  if (message.length <= MOST_MESSAGE_CHARACTERS) return message;
  return `${message.slice(0, MOST_MESSAGE_CHARACTERS - 1).toWellFormed()}…`;
}

/**
 * The conditions that status shall show: `intents`, with `lastTransitionTime` kept where the status has
 * not changed. Conditions that are not intended disappear.
 * @param now RFC 3339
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
