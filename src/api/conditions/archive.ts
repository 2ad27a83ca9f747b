/** Lists the reasons of the MemoryCluster condition `ArchiveHealthy`, in the same form as conditions.ts. */

export const ARCHIVE_HEALTHY = {
  meaning:
    'The transaction log is archived, and recent times can be restored. The condition exists only while ' +
    '`pointInTimeRecovery` is on, and does not affect `Ready`.',
  reasons: {
    Archiving: 'The archive is up to date. `status.pointInTimeRecovery` has the restorable times.',
    ArchiveStarting: [
      'The archiver is starting, or the first base backup is not complete.',
      'Wait. A base backup takes as long as a Snapshot.',
    ],
    ArchiveLagging: [
      'The archive is more than a minute behind its interval.',
      'Check that every shard has a primary, and that the archiver has enough CPU and bandwidth.',
    ],
    ArchiveGap: [
      'The archive of a shard is interrupted. Recent times cannot be restored until a new base backup is complete.',
      'Wait for the base backup. If the cause is `Compacted`, raise `pointInTimeRecovery.logRetention`.',
    ],
    ArchiveFailing: [
      'The archiver cannot read the log or write to the backup location. It keeps retrying.',
      'Fix the error in the message before the members have written `pointInTimeRecovery.logRetention` of log.',
    ],
    KeyMissing: [
      'Some times cannot be restored, because the Secret of `backups.encryption` is missing or lacks a key that the archive needs.',
      'Add the key to the Secret as a further line. If the key is lost, the condition clears when that part of the archive expires.',
    ],
    ArchiverUnavailable: [
      'The archiver does not run or does not respond.',
      'Fix the error in the message. Check the pod of the Deployment `<cluster>-archiver`, and that network policies ' +
        'allow the operator to reach its port 9121.',
    ],
    NoPlace: ['No backup location is configured.', 'Set `spec.backups`.'],
    ClaimNotShared: [
      'The claim in `spec.backups` does not exist or is not `ReadWriteMany`. The archiver would keep backup jobs from mounting any other claim.',
      'Use a bucket or a `ReadWriteMany` claim.',
    ],
    Suspended: 'The cluster is suspended. Archiving continues when the cluster resumes.',
  },
} as const;
