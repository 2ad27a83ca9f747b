/** The operator: does it act, what does it fail at, and how do its clusters stand. */
import type { Dashboard, Graph } from './dashboard.ts';
import { CLUSTER_LABELS, TO_CLUSTER } from './overview.ts';

/** Two minutes at least, as its metrics arrive every 30 seconds. */
const WINDOW = '[$__rate_interval]';

function graph(
  title: string,
  unit: string,
  name: string,
  query: string,
  description: string,
): Graph {
  return {
    kind: 'graph',
    title,
    description,
    width: 8,
    unit,
    interval: '30s',
    queries: [{ name, query }],
  };
}

/** What its process tells of itself, chosen by a metric that only operators have. */
function ofProcess(metric: string): string {
  return `${metric} and on (job, instance) holdfast_operator_is_leader`;
}

export const OPERATOR: Dashboard = {
  uid: 'holdfast-operator',
  title: 'Holdfast / Operator',
  description:
    'The operator is not in the data path: without it clusters serve on, and only changes wait.',
  variables: [],
  links: [{ title: 'All clusters', url: '/d/holdfast-overview?var-datasource=${datasource}' }],
  rows: [
    {
      title: 'What is wrong',
      panels: [
        {
          kind: 'figure',
          title: 'Operator',
          description:
            'One replica acts, the others stand by. When none does, look at the pods of its Deployment.',
          width: 6,
          query: 'sum(holdfast_operator_is_leader)',
          unit: 'none',
          levels: ['red'],
          words: { 0: ['nobody acts', 'red'], 1: ['acts', 'green'] },
          none: ['not running, or not scraped', 'red'],
        },
        {
          kind: 'figure',
          title: 'Looks that fail',
          description:
            'Share of its looks at objects that ended in an error within the last minutes. They are repeated; its log says why they failed.',
          width: 6,
          query: `(sum(rate(holdfast_operator_reconcile_total{result="error"}[5m])) or vector(0)) / (sum(rate(holdfast_operator_reconcile_total[5m])) > 0)`,
          unit: 'percentunit',
          decimals: 0,
          levels: ['green', [0.1, 'orange'], [0.5, 'red']],
          words: { 0: ['none', 'green'] },
          none: ['it looks at nothing', 'gray'],
        },
        {
          kind: 'figure',
          title: 'Objects that wait',
          description:
            'Objects that it has yet to look at. More than a few for long: it is too busy.',
          width: 6,
          query: 'sum(holdfast_operator_workqueue_depth)',
          unit: 'none',
          levels: ['green', [20, 'orange']],
          words: { 0: ['none', 'green'] },
          none: ['none', 'green'],
        },
        {
          kind: 'figure',
          title: 'Clusters that need a person',
          description:
            'Where it cannot go on alone. The condition `Stalled` says what it lacks, docs/CONDITIONS.md what to do about it.',
          width: 6,
          query: `sum(max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled))`,
          unit: 'none',
          levels: ['green', [1, 'red']],
          words: { 0: ['none', 'green'] },
          none: ['no clusters', 'gray'],
        },
        {
          kind: 'table',
          title: 'Its clusters',
          description: 'How the operator sees them, those that are not ready on top.',
          width: 24,
          labels: { memorycluster: 'Cluster', namespace: 'Namespace' },
          leastFirst: 'Ready',
          link: TO_CLUSTER,
          columns: [
            {
              heading: 'Ready',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_ready)`,
              unit: 'none',
              words: { 0: ['not ready', 'red'], 1: ['ready', 'green'] },
            },
            {
              heading: 'Operator',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_stalled)`,
              unit: 'none',
              words: { 0: ['content', 'transparent'], 1: ['needs a person', 'red'] },
            },
            {
              heading: 'Shards that serve',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_shards{ready="true"})`,
              unit: 'none',
            },
            {
              heading: 'Shards that do not',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_shards{ready="false"})`,
              unit: 'none',
              levels: ['transparent', [1, 'red']],
            },
            {
              heading: 'Backups',
              query: `max by (${CLUSTER_LABELS}) (holdfast_operator_memorycluster_backup_healthy)`,
              unit: 'none',
              words: { 0: ['fail', 'red'], 1: ['succeed', 'transparent'] },
              none: ['not automatic', 'transparent'],
            },
          ],
        },
      ],
    },
    {
      title: 'What it does',
      panels: [
        graph(
          'Looks at objects',
          'ops',
          '{{kind}}: {{result}}',
          `sum by (kind, result) (rate(holdfast_operator_reconcile_total${WINDOW}))`,
          'How often it compares an object of ours with what it shall be, and how that ended.',
        ),
        graph(
          'Time of a look, 99 of 100',
          's',
          '{{kind}}',
          `histogram_quantile(0.99, sum by (kind, le) (rate(holdfast_operator_reconcile_duration_seconds_bucket${WINDOW})))`,
          'Looks take long while members or the API server answer slowly.',
        ),
        graph(
          'Objects written',
          'ops',
          '{{kind}}: {{outcome}}',
          `sum by (kind, outcome) (rate(holdfast_operator_apply_total{outcome!="unchanged"}${WINDOW}))`,
          'Objects that it made or changed. At rest there are none: a kind that goes on changing is also written by somebody else.',
        ),
        graph(
          'Calls of members that failed',
          'ops',
          '{{code}}',
          `sum by (code) (rate(holdfast_operator_member_requests_failed_total${WINDOW}))`,
          'By why. Some come with each restart of a member; many for long mean a network policy or a certificate.',
        ),
        graph(
          'Requests to the API server',
          'ops',
          '{{method}} {{status}}',
          `sum by (method, status) (rate(holdfast_operator_api_requests_total${WINDOW}))`,
          '409 is usual: somebody changed an object at the same time. 403: a right is missing in its role.',
        ),
        graph(
          'Watches begun again',
          'ops',
          '{{kind}}: {{code}}',
          `sum by (kind, code) (rate(holdfast_operator_watch_restarts_total${WINDOW}))`,
          'The API server ends each after some minutes. Many in a row: the way to it is bad.',
        ),
      ],
    },
    {
      title: 'Its process',
      panels: [
        graph(
          'Memory',
          'bytes',
          '{{instance}}',
          ofProcess('process_resident_memory_bytes'),
          'The chart gives it 256 MiB; it is ended by the kernel when it needs more than its limit.',
        ),
        graph(
          'Processor',
          'percentunit',
          '{{instance}}',
          ofProcess(`rate(process_cpu_seconds_total${WINDOW})`),
          'Share of one processor.',
        ),
        graph(
          'Event loop lag, 99 of 100',
          's',
          '{{instance}}',
          ofProcess('nodejs_eventloop_lag_p99_seconds'),
          'How long it was too busy to answer. Above some seconds it loses its lease, and another replica acts.',
        ),
      ],
    },
  ],
};
