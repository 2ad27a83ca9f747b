/** Defines the Grafana dashboard that lists all clusters in one Prometheus, least healthy first. */
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import type { Column, Dashboard } from './dashboard.ts';
import { SHARD_STATES, shardStates } from './state.ts';

const CHOSEN = 'namespace=~"$namespace"';
/** The labels that identify a cluster. */
export const CLUSTER_LABELS = 'namespace, memorycluster';
/** Selects every namespace that has a cluster, even if none of the cluster's members can be scraped. */
export const NAMESPACES =
  'label_values({__name__=~"holdfast_info|holdfast_operator_memorycluster_ready"}, namespace)';
/** The link from a row in a cluster table to that cluster's dashboard. */
export const TO_CLUSTER = {
  title: 'Open cluster dashboard',
  url: '/d/holdfast-cluster?var-datasource=${datasource}&var-namespace=${__data.fields.Namespace}&var-memorycluster=${__data.fields.Cluster}&${__url_time_range}',
};
const STATES = shardStates(CHOSEN);

/** Returns the columns that the cluster and shard tables share, grouped by the labels in `by`. */
export function usage(by: string, chosen: string): Column[] {
  return [
    {
      heading: 'Oldest pending write',
      query: `max by (${by}) (holdfast_oldest_uncommitted_seconds{${chosen}})`,
      unit: 's',
      levels: ['transparent', [1, 'orange'], [5, 'red']],
    },
    {
      heading: 'Memory used',
      query: `max by (${by}) (holdfast_database_memory_usage_percentage{${chosen}})`,
      unit: 'percent',
      decimals: 0,
      levels: ['transparent', [85, 'orange']],
    },
    {
      heading: 'When full',
      query: `min by (${by}) (holdfast_eviction_enabled{${chosen}})`,
      unit: 'none',
      valueMappings: { 0: ['rejects writes', 'transparent'], 1: ['evicts keys', 'transparent'] },
    },
    {
      heading: 'Log free space',
      query: `min by (${by}) (holdfast_log_room_bytes{${chosen}} / holdfast_log_disk_size_bytes{${chosen}})`,
      unit: 'percentunit',
      decimals: 0,
      levels: ['red', [0.05, 'orange'], [0.15, 'transparent']],
    },
    {
      heading: 'Slowest disk',
      query: `max by (${by}) (holdfast_log_usual_sync_seconds{${chosen}})`,
      unit: 's',
      levels: ['transparent', [SLOW_SYNC_SECONDS, 'orange']],
    },
  ];
}

export const OVERVIEW: Dashboard = {
  uid: 'holdfast-overview',
  title: 'Holdfast / All clusters',
  description: 'The health of all clusters. Click a cluster to open its dashboard.',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: NAMESPACES,
      multiple: true,
    },
  ],
  links: [{ title: 'Operator', url: '/d/holdfast-operator?var-datasource=${datasource}' }],
  rows: [
    {
      title: 'Health',
      panels: [
        {
          kind: 'stat',
          title: 'Shards unavailable for writes',
          description:
            'Shards that have no primary, or whose primary cannot reach a majority. Run `kubectl describe memorycluster` to see why a member is not running.',
          width: 6,
          query: `count(${STATES} < 2) or vector(0)`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          valueMappings: { 0: ['none', 'green'] },
        },
        {
          kind: 'stat',
          title: 'Shards at risk',
          description:
            'Shards that are serving but will lose their majority if another member fails. A restarting member returns in seconds; investigate if this lasts for minutes.',
          width: 6,
          query: `count(${STATES} == 2) or vector(0)`,
          unit: 'none',
          levels: ['green', [1, 'orange']],
          valueMappings: { 0: ['none', 'green'] },
        },
        {
          kind: 'stat',
          title: 'Stalled clusters',
          description:
            'Clusters on which the operator cannot make progress. The `Stalled` condition has the reason, and docs/reference/conditions.md has the remedy.',
          width: 6,
          query: `sum(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled{${CHOSEN}}))`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          valueMappings: { 0: ['none', 'green'] },
          none: ['operator not scraped', 'gray'],
        },
        {
          kind: 'stat',
          title: 'Clusters with failing backups',
          description:
            'Clusters whose automatic snapshots failed or are overdue. Run `kubectl get snapshots` to find the failed ones.',
          width: 6,
          query: `count(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_healthy{${CHOSEN}}) == 0) or 0 * count(holdfast_operator_is_leader)`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          valueMappings: { 0: ['none', 'green'] },
          none: ['operator not scraped', 'gray'],
        },
        {
          kind: 'table',
          title: 'Clusters, least healthy first',
          description:
            'Each row shows the least healthy shard, the member with the highest memory usage and the fullest disk. Expand the volumes if free space is below 15%.',
          width: 24,
          height: 8,
          labels: { memorycluster: 'Cluster', namespace: 'Namespace' },
          sortBy: 'State',
          link: TO_CLUSTER,
          columns: [
            {
              heading: 'State',
              query: `min by (${CLUSTER_LABELS}) (${STATES})`,
              unit: 'none',
              valueMappings: SHARD_STATES,
            },
            ...usage(CLUSTER_LABELS, CHOSEN),
            {
              heading: 'Backup age',
              query: `time() - (max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_timestamp_seconds{${CHOSEN}}) > 0)`,
              unit: 's',
              decimals: 0,
              none: ['none', 'transparent'],
            },
            {
              heading: 'Commands per second',
              query: `sum by (${CLUSTER_LABELS}) (rate(holdfast_commands_by_access_total{${CHOSEN}}[$__rate_interval]))`,
              unit: 'ops',
              decimals: 0,
            },
          ],
        },
        {
          kind: 'table',
          title: 'Firing alerts',
          description:
            'The alerts from the chart (`metrics.prometheusRule`). docs/ALERTS.md has a runbook for each. No data means that no alert is firing.',
          width: 24,
          height: 5,
          labels: {
            alertname: 'Alert',
            severity: 'Severity',
            namespace: 'Namespace',
            memorycluster: 'Cluster',
            shard: 'Shard',
          },
          sortBy: 'For',
          columns: [
            {
              heading: 'For',
              query: `max by (alertname, severity, namespace, memorycluster, shard) (time() - ALERTS_FOR_STATE{alertname=~"Holdfast.+"} and ignoring (alertstate) ALERTS{alertstate="firing"})`,
              unit: 's',
              decimals: 0,
            },
          ],
        },
      ],
    },
    {
      title: 'Throughput and latency',
      panels: [
        {
          kind: 'graph',
          title: 'Commands',
          description: 'Commands per second across all members of each cluster.',
          width: 12,
          unit: 'ops',
          queries: [
            {
              query: `sum by (${CLUSTER_LABELS}) (rate(holdfast_commands_by_access_total{${CHOSEN}}[$__rate_interval]))`,
              name: '{{namespace}}/{{memorycluster}}',
            },
          ],
        },
        {
          kind: 'graph',
          title: 'Commit latency (p99)',
          description:
            'The time until a write is on disk on a majority of the members; the reply waits for this. Slow disks or a slow network between zones show here first.',
          width: 12,
          unit: 's',
          queries: [
            {
              query: `histogram_quantile(0.99, sum by (${CLUSTER_LABELS}, le) (rate(holdfast_commit_duration_seconds_bucket{${CHOSEN}}[$__rate_interval])))`,
              name: '{{namespace}}/{{memorycluster}}',
            },
          ],
        },
        {
          kind: 'graph',
          title: 'Error replies',
          description:
            'Error replies per second, excluding MOVED redirects. The cluster dashboard shows them by error prefix.',
          width: 12,
          unit: 'ops',
          queries: [
            {
              query: `sum by (${CLUSTER_LABELS}) (rate(holdfast_errors_total{${CHOSEN}, code!="MOVED"}[$__rate_interval]))`,
              name: '{{namespace}}/{{memorycluster}}',
            },
          ],
        },
        {
          kind: 'graph',
          title: 'Elections',
          description:
            'New Raft terms in the last five minutes. Each rolling update and each node failure causes one. Frequent elections indicate overloaded members or network problems.',
          width: 12,
          unit: 'none',
          queries: [
            {
              query: `sum by (${CLUSTER_LABELS}) (max by (${CLUSTER_LABELS}, shard) (changes(holdfast_raft_term{${CHOSEN}}[5m])))`,
              name: '{{namespace}}/{{memorycluster}}',
            },
          ],
        },
      ],
    },
  ],
};
