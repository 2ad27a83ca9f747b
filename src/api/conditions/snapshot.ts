/** The conditions of a Snapshot: a table as those in conditions.ts. */
import { type ConditionInfo, INVALID } from './conditions.ts';

const COURIER_WAITS = [
  'The pod that carries the backup does not run, or its last try has failed. It is tried a few times.',
  'See to what the message names: a Secret, a claim, the rights of the keys, room in the store.',
] as const;

export const SNAPSHOT_CONDITIONS = {
  Accepted: {
    meaning: 'The snapshot is valid.',
    reasons: { Accepted: 'The snapshot is valid.', Invalid: INVALID },
  },
  Ready: {
    meaning: 'The backup is complete.',
    reasons: {
      Complete: 'The backup is complete, and can be restored.',
      ClusterNotFound: ['The cluster does not exist.', 'Name one that does.'],
      ClusterNotReady: [
        'The cluster is suspended, or not formed yet.',
        'Wait, or see the conditions of the cluster.',
      ],
      NoPlace: [
        'Neither the snapshot nor its cluster says where backups lie.',
        'Set `spec.backups` of either.',
      ],
      SourceNotFound: [
        'The Snapshot of `copyOf` does not exist.',
        'Name one that does. Of a backup without a Snapshot the files can be copied as they are.',
      ],
      SourceNotReady: [
        'The Snapshot of `copyOf` is not complete, or is being deleted.',
        'Wait, or see its conditions.',
      ],
      TwoIdentities: [
        'The places of backup and copy know their clients by two ServiceAccounts, and a pod has one.',
        'Name a Secret with keys (`s3.secretName`) in the place of the copy, or give one ServiceAccount the rights to both.',
      ],
      Creating: 'The backup is being made.',
      Retrying: COURIER_WAITS,
      Refused: [
        'The API server refuses an object that is needed for it.',
        'Put right what the message says: a quota, a policy, a right of the operator. It is tried again within 30 s.',
      ],
      Failed: [
        'The backup could not be made.',
        'See to what the message names, delete the Snapshot and create it again.',
      ],
      Removing: 'The Snapshot was deleted, and its backup is being removed.',
      RemovalFailed: [
        'The Snapshot was deleted, and its backup cannot be removed. It is tried again every few minutes.',
        'See to what the message names, or set `deletionPolicy` to `Retain` to leave the backup where it lies.',
      ],
    },
  },
  Verified: {
    meaning: 'The backup was read back and is whole.',
    reasons: {
      Whole: 'Every part was read back and is what was written.',
      NotAsked: ['Nobody has read it back.', 'Set `verify` to true to have that done.'],
      NotComplete: 'There is nothing to read back yet.',
      Verifying: 'It is being read back.',
      Retrying: COURIER_WAITS,
      NotWhole: [
        'It could not be read back.',
        'Do not count on it before you know why: the message says what is wrong. Set `verify` to false and to true ' +
          'again for another try.',
      ],
    },
  },
  Exported: {
    meaning: 'An RDB file with the same content lies beside the backup.',
    reasons: {
      Written: 'The file is complete; `status.rdb` has its name.',
      NotAsked: ['Nobody has asked for one.', 'Set `rdb` to true to have it written.'],
      NotYet: 'The backup is not complete yet, or is being read back first.',
      Writing: 'The file is being written.',
      Retrying: COURIER_WAITS,
      Encrypted: [
        'Everything in this place is encrypted before it leaves the cluster, and Redis reads no such file.',
        'Make a Snapshot with `copyOf`, `rdb: true` and a place without `encryption`.',
      ],
      Failed: [
        'The file could not be written.',
        'See to what the message names. Set `rdb` to false and to true again for another try.',
      ],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;
