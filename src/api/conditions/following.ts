/** Lists the reasons of the MemoryCluster condition `Following`, in the same form as conditions.ts. */

export const FOLLOWING = {
  meaning:
    'The cluster is read-only and keeps up with the source in `spec.follow`. The condition exists only with ' +
    '`spec.follow` or `status.follow`, and does not affect `Ready`.',
  reasons: {
    Replicating: 'The cluster applies the changes of the source. `status.follow` has the lag.',
    CheckingSource: 'The preflight check runs. No member is created until it has passed.',
    PreflightFailed: [
      'The preflight check found errors. It repeats until none is left.',
      'Fix the errors in `status.follow.findings`.',
    ],
    CopyingSource: 'The initial copy is in progress.',
    ReplicationLagging: [
      'The cluster is more than a minute behind the source.',
      'Check that the source and its archiver run, and that the replicator and the primaries have enough CPU.',
    ],
    ReplicationFailing: [
      'The replicator cannot read the source or write to the cluster. It keeps retrying.',
      'Fix the error in the message.',
    ],
    ReplicationStopped: [
      'Following has stopped permanently. The cluster keeps its data and stays read-only.',
      'Fix the cause in the message and create a new cluster, or promote this one with `--force`.',
    ],
    ReplicatorUnavailable: [
      'The replicator does not run or does not respond.',
      'Fix the error in the message. Check the pod of the Deployment `<cluster>-replicator`, and that network ' +
        'policies allow the operator to reach its port 9121.',
    ],
    NoSource: [
      '`spec.follow` was removed, or its archive has no location. The cluster stays read-only.',
      'Correct `spec.follow`, or promote the cluster with `--force`.',
    ],
    Suspended: 'The cluster is suspended. Following continues when the cluster resumes.',
    Demoting: 'The cluster is becoming read-only for a switchover to its standby.',
    Demoted: 'The cluster is read-only and waits for the promotion of its standby.',
    Promoting: 'The shards are becoming writable.',
    Promoted: 'The cluster is writable, and no longer follows its source.',
    PromotionUnverified: [
      'The cluster was promoted by force without the switchover record, so the other cluster may accept writes too.',
      "Give the archiver access to the backup locations of both clusters. If the other cluster's location is lost, " +
        'make sure that this cluster is the only writable one, and remove `spec.follow`.',
    ],
    SplitBrain: [
      'Both clusters of a switchover accept writes, because one was promoted by force without the switchover record.',
      'Keep applications away from one of them. See [Resolve a split](../how-to/disaster-recovery.md#resolve-a-split).',
    ],
    NotFollowing: 'The cluster was not created from `spec.follow` and has not been demoted.',
  },
} as const;
