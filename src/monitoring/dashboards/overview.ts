/** All clusters that one Prometheus knows, the worst on top. */
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import type { Column, Dashboard } from './dashboard.ts';
import { SHARD_STATES, shardStates } from './state.ts';

const CHOSEN = 'namespace=~"$namespace"';
/** The labels that tell clusters apart. */
export const CLUSTER_LABELS = 'namespace, memorycluster';
/** All that hold a cluster, also one of which no member answers. */
export const NAMESPACES =
  'label_values({__name__=~"holdfast_info|holdfast_operator_memorycluster_ready"}, namespace)';
/** From a row of a table of clusters to that one. */
export const TO_CLUSTER = {
  title: 'Look into it',
  url: '/d/holdfast-cluster?var-datasource=${datasource}&var-namespace=${__data.fields.Namespace}&var-memorycluster=${__data.fields.Cluster}&${__url_time_range}',
};
const STATES = shardStates(CHOSEN);

/** Columns that are alike for clusters and their shards, told apart by the labels `by`. */
export function usage(by: string, chosen: string): Column[] {
  return [
    {
      heading: 'Writes wait for',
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
      heading: 'When it is full',
      query: `min by (${by}) (holdfast_eviction_enabled{${chosen}})`,
      unit: 'none',
      words: { 0: ['refuses writes', 'transparent'], 1: ['deletes keys', 'transparent'] },
    },
    {
      heading: 'Room for the log',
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
  description: 'How all clusters are; a click on one of them leads to its own dashboard.',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: NAMESPACES,
      several: true,
    },
  ],
  links: [{ title: 'Operator', url: '/d/holdfast-operator?var-datasource=${datasource}' }],
  rows: [
    {
      title: 'What is wrong',
      panels: [
        {
          kind: 'figure',
          title: 'Shards that take no writes',
          description:
            'Shards without a primary, or whose primary is in touch with no majority. Look at their members: `kubectl describe memorycluster` says why one does not run.',
          width: 6,
          query: `count(${STATES} < 2) or vector(0)`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          words: { 0: ['none', 'green'] },
        },
        {
          kind: 'figure',
          title: 'Shards that one more failure stops',
          description:
            'They serve, but a member is missing, and without one more there is no majority. A member that restarts is back in seconds; see to it when this lasts for minutes.',
          width: 6,
          query: `count(${STATES} == 2) or vector(0)`,
          unit: 'none',
          levels: ['green', [1, 'orange']],
          words: { 0: ['none', 'green'] },
        },
        {
          kind: 'figure',
          title: 'Clusters that need a person',
          description:
            'The operator cannot go on with them alone. Their condition `Stalled` says what it lacks, docs/CONDITIONS.md what to do about it.',
          width: 6,
          query: `sum(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled{${CHOSEN}}))`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          words: { 0: ['none', 'green'] },
          none: ['operator not scraped', 'gray'],
        },
        {
          kind: 'figure',
          title: 'Clusters whose backups fail',
          description:
            'Automatic snapshots that failed or are overdue. `kubectl get snapshots` has the reason.',
          width: 6,
          query: `count(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_healthy{${CHOSEN}}) == 0) or 0 * count(holdfast_operator_is_leader)`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          words: { 0: ['none', 'green'] },
          none: ['operator not scraped', 'gray'],
        },
        {
          kind: 'table',
          title: 'Clusters, the worst on top',
          description:
            'The state is that of the worst shard; memory is that of the fullest member, room that of the fullest disk. Below 15 % of room it is time for larger volumes.',
          width: 24,
          height: 8,
          labels: { memorycluster: 'Cluster', namespace: 'Namespace' },
          leastFirst: 'State',
          link: TO_CLUSTER,
          columns: [
            {
              heading: 'State',
              query: `min by (${CLUSTER_LABELS}) (${STATES})`,
              unit: 'none',
              words: SHARD_STATES,
            },
            ...usage(CLUSTER_LABELS, CHOSEN),
            {
              heading: 'Newest backup',
              query: `time() - (max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_timestamp_seconds{${CHOSEN}}) > 0)`,
              unit: 's',
              decimals: 0,
              none: ['none', 'transparent'],
            },
            {
              heading: 'Commands a second',
              query: `sum by (${CLUSTER_LABELS}) (rate(holdfast_commands_by_access_total{${CHOSEN}}[$__rate_interval]))`,
              unit: 'ops',
              decimals: 0,
            },
          ],
        },
        {
          kind: 'table',
          title: 'Alerts that fire',
          description:
            'Those of the chart (`metrics.prometheusRule`); docs/ALERTS.md says what to do about each. No data: none fires.',
          width: 24,
          height: 5,
          labels: {
            alertname: 'Alert',
            severity: 'Severity',
            namespace: 'Namespace',
            memorycluster: 'Cluster',
            shard: 'Shard',
          },
          leastFirst: 'For',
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
      title: 'Load and speed',
      panels: [
        {
          kind: 'graph',
          title: 'Commands',
          description: 'Commands that all members of a cluster run in a second.',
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
          title: 'Wait of a write, 99 of 100',
          description:
            'Until a write is on disk in a majority, which its reply waits for. Slow disks or a slow network between zones show here first.',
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
            'Commands answered with an error. What kind they are stands in the dashboard of the cluster; MOVED is how clients find the right shard.',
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
            'New terms of shards in the last five minutes. One comes with each update and each lost node; many in a row mean members that are too busy, or a bad network.',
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
