/** Lists the conditions and reasons of the Snapshot resource, in the same form as conditions.ts. */
import { type ConditionInfo, INVALID } from './conditions.ts';

const BACKUP_JOB_RETRYING = [
  'The pod of the backup job is not running, or its last attempt failed. The job is retried a few times.',
  'Fix the error in the message, such as a missing Secret or claim, missing permissions or a full store.',
] as const;

const NO_PROGRESS = [
  'The backup job has made no progress for five minutes, and does not pause resharding. A running attempt fails after 30 minutes without progress.',
  'Read the Events and the log of the pod in the message, and check that it can reach the members and the backup location.',
] as const;

const REFUSED = [
  'The API server rejects the pod of the backup job, or another object that the job needs.',
  'Fix the quota, policy, ServiceAccount or operator permission named in the message. The job is retried within a minute.',
] as const;

export const SNAPSHOT_CONDITIONS = {
  Accepted: {
    meaning: 'The snapshot is valid.',
    reasons: { Accepted: 'The snapshot is valid.', Invalid: INVALID },
  },
  Ready: {
    meaning: 'The backup is complete.',
    reasons: {
      Complete: 'The backup is complete and can be restored.',
      ClusterNotFound: [
        'The cluster does not exist.',
        'Create the Snapshot with the name of an existing cluster.',
      ],
      ClusterNotReady: [
        'The cluster is suspended or is still being created.',
        'Wait, or check the conditions of the cluster.',
      ],
      NoPlace: [
        'No backup location is configured.',
        'Set `spec.backups` on the Snapshot or the MemoryCluster.',
      ],
      SourceNotFound: [
        'The Snapshot named in `copyOf` does not exist.',
        'Create the copy from an existing Snapshot. If a backup has no Snapshot, you can copy its files directly.',
      ],
      SourceNotReady: [
        'The Snapshot named in `copyOf` is not complete or is being deleted.',
        'Wait, or check the conditions of that Snapshot.',
      ],
      TwoIdentities: [
        'The source and destination of the copy use different ServiceAccounts, but a pod can have only one.',
        'Set `secretName` in the `s3`, `gcs` or `azure` block of the destination to a Secret with credentials, or give one ServiceAccount access to both locations.',
      ],
      Creating: 'The backup is being created.',
      Retrying: BACKUP_JOB_RETRYING,
      NoProgress: NO_PROGRESS,
      Refused: REFUSED,
      Failed: [
        'The backup failed.',
        'Fix the error in the message, then delete the Snapshot and create it again.',
      ],
      VolumeMissing: [
        'The claim to which the backup was written was deleted or replaced.',
        'If you have restored the claim, set `verify` to false and then to true. Otherwise set `deletionPolicy` to `Retain`, and delete the Snapshot.',
      ],
      KeyMissing: [
        'The backup is complete but cannot be read, because the Secret of `backups.encryption` is missing or lacks its key.',
        'Add the key to the Secret as a further line. If the key is lost, delete the Snapshot.',
      ],
      Removing: 'The Snapshot was deleted, and its backup is being removed.',
      RemovalFailed: [
        'The Snapshot was deleted, but its backup cannot be removed. The operator retries every few minutes.',
        'Fix the error in the message, or set `deletionPolicy` to `Retain` to keep the backup.',
      ],
    },
  },
  Verified: {
    meaning: 'The backup was read back and is intact.',
    reasons: {
      Whole: 'Every part was read back and matches the data that was written.',
      NotAsked: ['Verification was not requested.', 'Set `verify` to true to verify the backup.'],
      NotComplete: 'The backup is not complete yet.',
      Verifying: 'The backup is being verified.',
      Retrying: BACKUP_JOB_RETRYING,
      NoProgress: NO_PROGRESS,
      Refused: REFUSED,
      Unreadable: [
        'The backup could not be read, so it is not known whether it is intact.',
        'Fix the error in the message. To retry, set `verify` to false and then to true.',
      ],
      NotWhole: [
        'The backup is damaged, or a part of it is missing.',
        'Do not rely on the backup until you have resolved the error in the message. To retry, set `verify` to false ' +
          'and then to true.',
      ],
    },
  },
  Exported: {
    meaning: 'An RDB file with the same content is stored next to the backup.',
    reasons: {
      Written: 'The file is complete; `status.rdb` has its name.',
      NotAsked: ['An RDB file was not requested.', 'Set `rdb` to true to export one.'],
      NotYet: 'The backup is not complete yet, or is being verified first.',
      Writing: 'The file is being written.',
      Retrying: BACKUP_JOB_RETRYING,
      NoProgress: NO_PROGRESS,
      Refused: REFUSED,
      Encrypted: [
        'This backup location is encrypted, and Redis cannot read an encrypted RDB file.',
        'Create a Snapshot with `copyOf`, `rdb: true` and a backup location with `encryption.plaintext: true`.',
      ],
      Failed: [
        'The file could not be written.',
        'Fix the error in the message. To retry, set `rdb` to false and then to true.',
      ],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;
