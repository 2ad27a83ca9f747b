/** Defines the alerts that are based on the operator's metrics. */
import type { Alert } from './alert.ts';

/** A placeholder that the chart replaces with the release namespace. */
export const RELEASE_NAMESPACE = 'RELEASE_NAMESPACE';

const isLeader = `holdfast_operator_is_leader{namespace="${RELEASE_NAMESPACE}"}`;

export const OPERATOR_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastNotRestartable',
    severity: 'critical',
    for: '2m',
    expression:
      'max by (cluster, namespace, memorycluster) (holdfast_operator_memorycluster_restartable) == 0',
    summary:
      'Members of {{ $labels.namespace }}/{{ $labels.memorycluster }} would not survive a restart',
    description:
      'A claim is being deleted, or an encryption key is missing. Delete no pod and drain no node. Check the Restartable condition: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}',
    runbook: {
      meaning:
        'A member loses its copy of the data when its pod stops. The operator does not suspend the cluster or restart that member on its volume.',
      diagnose: [
        'Run `kubectl describe memorycluster <cluster>` and read the `Restartable` and `Stalled` conditions.',
      ],
      fix: [
        'Create a Snapshot ([Back up](how-to/back-up.md)).',
        'For `ClaimDeleted`, end a pause and repair unhealthy members, so that the operator can replace the claims.',
        'For `KeyMissing`, put the key back into the Secret.',
      ],
      whenToIgnore: 'If you are deleting the cluster together with its data.',
    },
  },
  {
    name: 'HoldfastScalingLimited',
    severity: 'warning',
    // Longer than the pause after a resharding.
    for: '15m',
    expression:
      'max by (cluster, namespace, memorycluster) (holdfast_operator_memorycluster_scaling_limited) == 1',
    summary:
      'Autoscaling cannot give {{ $labels.namespace }}/{{ $labels.memorycluster }} more memory',
    description:
      'The cluster has reached maxShards, one shard is much fuller than the others, or another operation prevents resharding. Check the ScalingLimited condition: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}',
    runbook: {
      meaning: 'If the data keeps growing, a shard will reject writes.',
      diagnose: [
        'Run `kubectl holdfast status <cluster>` for the reason and the usage of each shard.',
      ],
      fix: ['Apply the remedy for that [reason](reference/conditions.md#scalinglimited).'],
      whenToIgnore: 'If the data has stopped growing.',
    },
  },
  {
    name: 'HoldfastBackupsFail',
    severity: 'warning',
    for: '1h',
    expression:
      'max by (cluster, namespace, memorycluster) (holdfast_operator_memorycluster_backup_healthy) == 0',
    summary: 'Backups of {{ $labels.namespace }}/{{ $labels.memorycluster }} are failing',
    description:
      'The last automatic snapshot failed, is blocked, did not pass verification or is overdue, or a backup has lost its encryption key or its claim. The cluster is serving, but its newest good backup is getting older. Check the BackupHealthy condition: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}',
    runbook: {
      meaning:
        'If the cluster were lost now, you would have to restore an older backup. `holdfast_operator_memorycluster_backup_timestamp_seconds` shows the time of that backup.',
      diagnose: [
        'Run `kubectl describe memorycluster <cluster>` and read the `BackupHealthy` condition.',
        'Run `kubectl describe snapshot <name>` on the failed Snapshot to see the error from the object store.',
      ],
      fix: [
        'Fix the error. The usual causes are expired credentials and a full bucket.',
        'Create a Snapshot manually to confirm the fix ([Back up](how-to/back-up.md)). The alert resolves after the next successful automatic snapshot.',
      ],
      whenToIgnore:
        'If you can recreate the data from another source. In that case, set `snapshotRetentionLimit` to 0.',
    },
  },
  {
    name: 'HoldfastVotersConcentrated',
    severity: 'warning',
    for: '1h',
    expression:
      'max by (cluster, namespace, memorycluster, domain) (holdfast_operator_memorycluster_shard_concentrated) == 1',
    summary:
      'A shard of {{ $labels.namespace }}/{{ $labels.memorycluster }} depends on one {{ $labels.domain }}',
    description:
      'The shard loses its majority and stops serving if that {{ $labels.domain }} fails. Check where the members run: kubectl -n {{ $labels.namespace }} get pods -o wide -l holdfast.dev/cluster={{ $labels.memorycluster }}',
    runbook: {
      meaning:
        "One zone or one node has at least half of a shard's voters. If its disks are destroyed, acknowledged writes can be lost.",
      diagnose: [
        'Query `holdfast_operator_memorycluster_shard_concentrated == 1` to find the shards.',
        'Run `kubectl describe memorycluster <cluster>` and read the `ZoneSpread` condition.',
      ],
      fix: [
        'For a zone, [spread the cluster](how-to/spread-across-zones.md).',
        'For a node, add nodes and [restart one of its members](how-to/maintenance.md#request-an-operation). If the volume is local to the node, rebuild the member instead.',
      ],
      whenToIgnore:
        'If your Kubernetes has fewer than three zones by design. Silence only `domain="zone"`.',
    },
  },
  {
    name: 'HoldfastOperatorDown',
    severity: 'warning',
    for: '15m',
    expression: `(max by (namespace) (${isLeader}) or 0 * absent(${isLeader})) == 0`,
    summary: 'The Holdfast operator in {{ $labels.namespace }} is down',
    description:
      'Clusters keep serving and fail over automatically, but no members are replaced, no certificates are renewed and no backups are created. Check its pods: kubectl -n {{ $labels.namespace }} get pods -l app.kubernetes.io/name=holdfast-operator',
    runbook: {
      meaning: 'No operator replica is the leader, or Prometheus cannot reach the leader.',
      diagnose: [
        'Run `kubectl get pods -l app.kubernetes.io/name=holdfast-operator` in the namespace of the operator, and read the log of one pod.',
        'If the pods are running and one logs `elected`, check that your Prometheus selects the ServiceMonitor.',
      ],
      fix: [
        'Fix the error in the log. If permissions are missing or the API server is unreachable, the operator keeps retrying.',
        'If the chart was uninstalled, install it again. The operator resumes managing the existing clusters.',
      ],
      whenToIgnore:
        'For a few hours, if all members are running and no certificate is about to expire.',
    },
    isOperatorAlert: true,
  },
];
