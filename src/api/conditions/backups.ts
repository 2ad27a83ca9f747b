/** Lists the reasons of the MemoryCluster condition `BackupHealthy`, in the same form as conditions.ts. */

export const BACKUP_HEALTHY = {
  meaning:
    'Automatic snapshots and their copies succeed, and no backup needs a missing encryption key.',
  reasons: {
    NotConfigured: 'Automatic snapshots are disabled.',
    NotYet: 'The first automatic snapshot is not due yet.',
    Succeeding: 'The last automatic snapshot is complete.',
    NoPlace: ['No backup location is configured.', 'Set `spec.backups`.'],
    LastFailed: [
      'The last automatic snapshot failed. The operator makes three attempts for each scheduled backup.',
      'Fix the error in the message. Run `kubectl describe snapshot` for details.',
    ],
    Blocked: [
      'The current automatic snapshot reports a problem after ten minutes. No further one starts until it has ended.',
      'Fix the error in the message. Run `kubectl describe snapshot` for details.',
    ],
    Overdue: [
      'No automatic snapshot was created in the last two days or, with `snapshotSchedule`, for two runs and an hour.',
      'Check that the operator is running and that the cluster is available at the scheduled times.',
    ],
    NotWhole: [
      'The last verified snapshot is damaged or could not be read.',
      'Fix the error in the message, and create another Snapshot with `verify`. The next automatic snapshot is verified immediately.',
    ],
    VolumeMissing: [
      'The claim that has the backup of a Snapshot was deleted or replaced.',
      'Create a new Snapshot, and follow the condition `Ready` of the one in the message.',
    ],
    KeyMissing: [
      'A Snapshot of the cluster or a part of its log archive cannot be read, because the Secret of `backups.encryption` lacks its key.',
      'Add the key to the Secret as a further line. If the key is lost, create a new Snapshot and delete those that need it.',
    ],
    CopyFailed: [
      'The last automatic snapshot is complete, but copying it to `backupCopies` failed. The operator makes three attempts.',
      'Fix the error in the message. Run `kubectl describe snapshot` for details.',
    ],
  },
} as const;
