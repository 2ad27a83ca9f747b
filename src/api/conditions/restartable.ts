/** Lists the reasons of the MemoryCluster condition `Restartable`, in the same form as conditions.ts. */

export const RESTARTABLE = {
  meaning:
    'Every member could start again from its volume. The operator does not stop a member that could not.',
  reasons: {
    CanRestart: 'No claim in use is being deleted, and no encryption key is missing.',
    ClaimDeleted: [
      'The claim of a member is being deleted. Its volume is destroyed when the pod stops.',
      'Delete no pod. The operator moves one member at a time to a new claim while the cluster is healthy and not paused.',
    ],
    KeyMissing: [
      'The files of a member need a key that the Secret of `storage.encryption` lacks.',
      'Delete no pod, and put the key back if you have it. Otherwise a running member rewrites its files with the new key.',
    ],
  },
} as const;
