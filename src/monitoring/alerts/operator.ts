/** Alerts about the operator, and what only it knows. */
import type { Alert } from './alert.ts';

/** Where the chart puts the namespace of its release. */
export const RELEASE_NAMESPACE = 'RELEASE_NAMESPACE';

const isLeader = `holdfast_operator_is_leader{namespace="${RELEASE_NAMESPACE}"}`;

export const OPERATOR_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastBackupsFail',
    severity: 'warning',
    for: '1h',
    expression:
      'max by (cluster, namespace, memorycluster) (holdfast_operator_memorycluster_backup_healthy) == 0',
    summary: 'Backups of {{ $labels.namespace }}/{{ $labels.memorycluster }} fail',
    description:
      'The last automatic snapshot failed, cannot be read back, or is more than two days old. The cluster serves, but its newest good backup gets older. The condition BackupHealthy says why: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}',
    runbook: {
      means:
        'If the cluster were lost now, you would go back to an older backup. `holdfast_operator_memorycluster_backup_timestamp_seconds` says to which.',
      look: [
        '`kubectl describe memorycluster <cluster>`: `BackupHealthy` has the reason.',
        '`kubectl describe snapshot <name>`: of the one that failed, with the words of the store.',
      ],
      act: [
        'Mostly the keys of the bucket have ended, or it is full: put that right.',
        'Make a Snapshot by hand to see that it works again ([BACKUP.md](BACKUP.md)). The alert ends with the next automatic one that succeeds.',
      ],
      leave: 'If the data can be had elsewhere; then set `snapshotRetentionLimit` to 0.',
    },
  },
  {
    name: 'HoldfastOperatorDown',
    severity: 'warning',
    for: '15m',
    expression: `(max by (namespace) (${isLeader}) or 0 * absent(${isLeader})) == 0`,
    summary: 'The operator of Holdfast in {{ $labels.namespace }} does not work',
    description:
      'Clusters serve on, and choose new primaries by themselves. But no member is replaced, no certificate renewed and no backup made. See its pods: kubectl -n {{ $labels.namespace }} get pods -l app.kubernetes.io/name=holdfast-operator',
    runbook: {
      means: 'No replica of the operator leads, or Prometheus does not reach the one that does.',
      look: [
        '`kubectl get pods -l app.kubernetes.io/name=holdfast-operator` in its namespace, and the log of one.',
        'If they run and one logs that it leads: is the ServiceMonitor found by your Prometheus?',
      ],
      act: [
        'Do what the log says. Without rights, or without an API server that answers, it waits and tries again.',
        'Install the chart again if it was removed: it takes the clusters over.',
      ],
      leave: 'For some hours, if all members run and no certificate is about to end.',
    },
    ofOperator: true,
  },
];
