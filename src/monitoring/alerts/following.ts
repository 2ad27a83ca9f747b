/** Defines the alerts about a cluster that follows another database. */
import type { Alert } from './alert.ts';

const CLUSTER = 'cluster, namespace, memorycluster';
const NAME = '{{ $labels.namespace }}/{{ $labels.memorycluster }}';
const CHECK =
  'Check the Following condition: kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}';
const DIAGNOSE = [
  'Run `kubectl describe memorycluster <cluster>` and read the `Following` condition.',
  'Run `kubectl logs deployment/<cluster>-replicator`.',
];

const stopped = `max by (${CLUSTER}) (holdfast_replicator_stopped) == 1`;
const scraped = `max by (${CLUSTER}) (up{container="replicator", memorycluster!=""})`;
// A pod that cannot be created or scheduled has no `up` series, but the members report a lag.
const expected = `max by (${CLUSTER}) (holdfast_following_lag_seconds > 0)`;

export const FOLLOWING_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastFollowingLags',
    severity: 'warning',
    for: '5m',
    expression: `max by (${CLUSTER}) (holdfast_replicator_lag_seconds) > 60 unless ${stopped}`,
    summary: `${NAME} is {{ $value | humanizeDuration }} behind its source`,
    description: `Reads return old data, and a forced promotion would lose the newer writes. ${CHECK}`,
    runbook: {
      meaning: 'At least one stream of the source is more than a minute behind.',
      diagnose: DIAGNOSE,
      fix: [
        'Fix the error. The usual causes are an unreachable source, expired credentials and a full target. The replicator then catches up automatically.',
        'For a standby, check that the source is archiving, and that the clocks of both sites agree.',
      ],
      whenToIgnore: 'If the lag is falling after the initial copy or an outage.',
    },
  },
  {
    name: 'HoldfastFollowingStopped',
    severity: 'critical',
    for: '1m',
    expression: stopped,
    summary: `${NAME} has stopped following its source`,
    description: `The cluster keeps its data, but receives no further writes. ${CHECK}`,
    runbook: {
      meaning: 'The replicator could not continue without skipping a change. It does not resume.',
      diagnose: ['Read `status.follow.stopReason`.', ...DIAGNOSE],
      fix: [
        'If the source still has its data, remove the cause and create a new following cluster.',
        'If the source is lost, run `kubectl holdfast promote <cluster> --force`.',
      ],
      whenToIgnore: 'If you are about to promote or delete the cluster.',
    },
  },
  {
    name: 'HoldfastReplicatorDown',
    severity: 'warning',
    for: '5m',
    expression: `(${scraped} or 0 * ${expected}) == 0`,
    summary: `The replicator of ${NAME} is down`,
    description: `The cluster receives no writes from its source. ${CHECK}`,
    runbook: {
      meaning:
        'The replicator has no pod, or Prometheus cannot scrape it. Following stops permanently if the source discards the missed changes meanwhile.',
      diagnose: DIAGNOSE,
      fix: [
        'Fix the reason why the pod does not run, such as a missing Secret, a quota or an unbound spool volume.',
      ],
      whenToIgnore: 'If you removed `spec.follow` on purpose.',
    },
  },
];
