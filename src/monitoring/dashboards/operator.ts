/** Defines the Grafana dashboard for the operator: its leadership, its errors and the state of its clusters. */
import { graph as clusterGraph } from './cluster-queries.ts';
import type { Dashboard, Graph } from './dashboard.ts';
import { CLUSTER_LABELS, TO_CLUSTER } from './overview.ts';

/** At least two minutes, because the operator is scraped every 30 seconds. */
const WINDOW = '[$__rate_interval]';

function graph(
  title: string,
  unit: string,
  name: string,
  query: string,
  description: string,
): Graph {
  return clusterGraph(title, unit, { [name]: query }, description, { interval: '30s' });
}

/** Restricts a process metric to operator processes by joining it with a metric that only they export. */
function ofProcess(metric: string): string {
  return `${metric} and on (job, instance) holdfast_operator_is_leader`;
}

export const OPERATOR: Dashboard = {
  uid: 'holdfast-operator',
  title: 'Holdfast / Operator',
  description:
    'The operator is not in the data path. If it is down, clusters keep serving and only changes are delayed.',
  variables: [],
  links: [{ title: 'All clusters', url: '/d/holdfast-overview?var-datasource=${datasource}' }],
  rows: [
    {
      title: 'Health',
      panels: [
        {
          kind: 'stat',
          title: 'Operator',
          description:
            'One replica is the leader, and the others are on standby. If there is no leader, check the pods of the operator Deployment.',
          width: 6,
          query: 'sum(holdfast_operator_is_leader)',
          unit: 'none',
          levels: ['red'],
          valueMappings: { 0: ['no leader', 'red'], 1: ['running', 'green'] },
          none: ['not running, or not scraped', 'red'],
        },
        {
          kind: 'stat',
          title: 'Reconcile errors',
          description:
            'The fraction of reconciles that failed in the last five minutes. Failed reconciles are retried, and the operator logs their errors.',
          width: 6,
          query: `(sum(rate(holdfast_operator_reconcile_total{result="error"}[5m])) or vector(0)) / (sum(rate(holdfast_operator_reconcile_total[5m])) > 0)`,
          unit: 'percentunit',
          decimals: 0,
          levels: ['green', [0.1, 'orange'], [0.5, 'red']],
          valueMappings: { 0: ['none', 'green'] },
          none: ['no reconciles', 'gray'],
        },
        {
          kind: 'stat',
          title: 'Work queue depth',
          description:
            'The objects that are waiting to be reconciled. If it stays above a few, the operator is overloaded.',
          width: 6,
          query: 'sum(holdfast_operator_workqueue_depth)',
          unit: 'none',
          levels: ['green', [20, 'orange']],
          valueMappings: { 0: ['none', 'green'] },
          none: ['none', 'green'],
        },
        {
          kind: 'stat',
          title: 'Stalled clusters',
          description:
            'Clusters on which the operator cannot make progress. The `Stalled` condition has the reason, and docs/reference/conditions.md has the remedy.',
          width: 6,
          query: `sum(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled))`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          valueMappings: { 0: ['none', 'green'] },
          none: ['no clusters', 'gray'],
        },
        {
          kind: 'table',
          title: 'Clusters',
          description:
            'The state of each cluster as the operator reports it. Clusters that are not ready are listed first.',
          width: 24,
          labels: { memorycluster: 'Cluster', namespace: 'Namespace' },
          sortBy: 'Ready',
          link: TO_CLUSTER,
          columns: [
            {
              heading: 'Ready',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_ready)`,
              unit: 'none',
              valueMappings: { 0: ['not ready', 'red'], 1: ['ready', 'green'] },
            },
            {
              heading: 'Operator',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled)`,
              unit: 'none',
              valueMappings: { 0: ['OK', 'transparent'], 1: ['stalled', 'red'] },
            },
            {
              heading: 'Serving shards',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_shards{ready="true"})`,
              unit: 'none',
            },
            {
              heading: 'Unavailable shards',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_shards{ready="false"})`,
              unit: 'none',
              levels: ['transparent', [1, 'red']],
            },
            {
              heading: 'Backups',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_healthy)`,
              unit: 'none',
              valueMappings: { 0: ['failing', 'red'], 1: ['OK', 'transparent'] },
              none: ['not automatic', 'transparent'],
            },
          ],
        },
      ],
    },
    {
      title: 'Activity',
      panels: [
        graph(
          'Reconciles',
          'ops',
          '{{kind}}: {{result}}',
          `sum by (kind, result) (rate(holdfast_operator_reconcile_total${WINDOW}))`,
          'Reconciles per second, by kind and result.',
        ),
        graph(
          'Reconcile duration (p99)',
          's',
          '{{kind}}',
          `histogram_quantile(0.99, sum by (kind, le) (rate(holdfast_operator_reconcile_duration_seconds_bucket${WINDOW})))`,
          'Reconciles take longer if members or the API server respond slowly.',
        ),
        graph(
          'Objects written',
          'ops',
          '{{kind}}: {{outcome}}',
          `sum by (kind, outcome) (rate(holdfast_operator_apply_total{outcome!="unchanged"}${WINDOW}))`,
          'Objects that the operator created or changed; normally none. If one kind keeps changing, another controller is also writing it.',
        ),
        graph(
          'Failed requests to members',
          'ops',
          '{{code}}',
          `sum by (code) (rate(holdfast_operator_member_requests_failed_total${WINDOW}))`,
          'Failed admin API requests by error code. A few occur with each member restart. Persistent failures indicate a network policy or certificate problem.',
        ),
        graph(
          'API server requests',
          'ops',
          '{{method}} {{status}}',
          `sum by (method, status) (rate(holdfast_operator_api_requests_total${WINDOW}))`,
          '409 is normal: another client changed the object at the same time. 403 means that the role of the operator lacks a permission.',
        ),
        graph(
          'Watch restarts',
          'ops',
          '{{kind}}: {{code}}',
          `sum by (kind, code) (rate(holdfast_operator_watch_restarts_total${WINDOW}))`,
          'The API server closes each watch after a few minutes. Frequent restarts indicate an unreliable connection to it.',
        ),
      ],
    },
    {
      title: 'Process',
      panels: [
        graph(
          'Memory',
          'bytes',
          '{{instance}}',
          ofProcess('process_resident_memory_bytes'),
          'The default memory limit in the chart is 512 MiB. The kernel kills the operator if it exceeds its limit.',
        ),
        graph(
          'CPU',
          'percentunit',
          '{{instance}}',
          ofProcess(`rate(process_cpu_seconds_total${WINDOW})`),
          'CPU usage as a percentage of one CPU.',
        ),
        graph(
          'Event loop lag (p99)',
          's',
          '{{instance}}',
          ofProcess('nodejs_eventloop_lag_p99_seconds'),
          'How long the event loop was blocked. If it is blocked for several seconds, the operator loses its lease and another replica takes over.',
        ),
      ],
    },
  ],
};
