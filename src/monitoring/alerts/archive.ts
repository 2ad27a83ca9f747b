/** Defines the alerts about the log archive. None fires for a cluster without point-in-time recovery. */
import type { Alert } from './alert.ts';

const CLUSTER = 'cluster, namespace, memorycluster';
const NAME = '{{ $labels.namespace }}/{{ $labels.memorycluster }}';
const CHECK =
  'Check the ArchiveHealthy condition: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}';
const SEE_CONDITION =
  'Run `kubectl describe memorycluster <cluster>` and read the `ArchiveHealthy` condition.';
const SEE_LOG = 'Run `kubectl logs deployment/<cluster>-archiver`.';

// Two archivers overlap during a rollout. The one that is further ahead counts.
const lag = `min by (${CLUSTER}) (holdfast_archive_lag_seconds)`;
const scraped = `max by (${CLUSTER}) (up{container="archiver", memorycluster!=""})`;
// A pod that cannot be created or scheduled has no `up` series.
const healthy = `max by (${CLUSTER}) (holdfast_operator_memorycluster_archive_healthy)`;

export const ARCHIVE_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastArchiveLags',
    severity: 'warning',
    for: '5m',
    expression: `${lag} > 300`,
    summary: `The log archive of ${NAME} is {{ $value | humanizeDuration }} behind`,
    description: `The cluster is serving, but its latest writes cannot be restored from the archive yet. ${CHECK}`,
    runbook: {
      meaning:
        'The newest archived entry of a shard is more than five minutes old. The members keep up to `spec.pointInTimeRecovery.logRetention` of log for the archiver. If more is written meanwhile, the archive gets a gap.',
      diagnose: [SEE_CONDITION, SEE_LOG],
      fix: [
        'Fix the error. The usual causes are expired credentials, a full store and a shard without a primary. The archiver then catches up automatically.',
        'If there is no error, check the bandwidth to the store and the clocks of the nodes.',
      ],
      whenToIgnore: 'If the lag is falling after an outage or a bulk load.',
    },
  },
  {
    name: 'HoldfastArchiveGap',
    severity: 'warning',
    for: '30m',
    expression: `max by (${CLUSTER}) (holdfast_archive_window_open) == 0`,
    summary: `The log archive of ${NAME} needs a base backup`,
    description: `The current time will never be restorable, because no base backup has completed since the archive began or was interrupted. ${CHECK}`,
    runbook: {
      meaning:
        'The archive has no base backup, or has a gap after the last one. The archiver takes a base backup automatically, but none has completed for 30 minutes. Times before the gap stay restorable.',
      diagnose: [SEE_CONDITION, 'Read the reason in `status.pointInTimeRecovery.gaps`.', SEE_LOG],
      fix: [
        'Fix the error of the base backup. The archiver retries at least every 10 minutes.',
        'If the reason is `Compacted`, raise `spec.pointInTimeRecovery.logRetention` or the volume size.',
        'If the reason is `Damaged`, check that no lifecycle rule of the bucket deletes objects of the archive.',
      ],
      whenToIgnore: 'If a backup of this cluster normally takes more than 30 minutes.',
    },
  },
  {
    name: 'HoldfastArchiverDown',
    severity: 'warning',
    for: '10m',
    expression: `(${scraped} or ${healthy}) == 0 unless ${lag}`,
    summary: `The archiver of ${NAME} is down`,
    description: `The cluster is serving, but its writes are not being archived. ${CHECK}`,
    runbook: {
      meaning:
        'Point-in-time recovery is on, but the archiver is not running or Prometheus cannot reach it.',
      diagnose: [
        SEE_CONDITION,
        'Run `kubectl describe pods -l holdfast.dev/archiver=<cluster>` and read the events.',
      ],
      fix: [
        'Fix the cause in the events. The usual causes are a missing Secret, an exhausted quota and a volume that cannot be mounted.',
        'If the condition is true, allow Prometheus to reach the pod.',
      ],
      whenToIgnore:
        'If you do not need point-in-time recovery. In that case, set `spec.pointInTimeRecovery.retentionDays` to 0.',
    },
  },
];
