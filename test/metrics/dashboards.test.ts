/**
 * Tests the generated dashboards against a real Prometheus. Every query must return a value from a loaded cluster or
 * the operator's metrics, and the shard state must be correct while members are down.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ArchiverMetrics } from '#backup/archiver/metrics.ts';
import { SHARD_STATES, shardStates } from '#monitoring/dashboards/state.ts';
import { Metrics } from '#operator/runtime/metrics.ts';
import { replicatorMetrics } from '#replicator/runtime/metrics.ts';
import { clusterForTests } from '../wire/cluster.ts';
import { prometheusForTests } from './prometheus.ts';

const CLUSTER = { namespace: 'default', memorycluster: 'boards' };
const manifest = {
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'MemoryCluster',
  metadata: { name: CLUSTER.memorycluster },
  spec: {
    numReplicasPerShard: 1,
    tlsEnabled: false,
    changeCaptures: [{ name: 'all', groups: ['idle'] }],
  },
};

/** An alert that always fires, so that the alert table has a row. */
const FIRING = { alert: 'HoldfastTest', expr: 'vector(1)', labels: { severity: 'warning' } };

interface Target {
  readonly expr: string;
}

interface Panel {
  readonly title: string;
  readonly type: string;
  readonly description?: string;
  readonly datasource?: { readonly uid: string };
  readonly fieldConfig?: { readonly defaults: { readonly unit?: string } };
  readonly targets?: readonly Target[];
}

interface Board {
  readonly title: string;
  readonly panels: readonly Panel[];
  readonly annotations: { readonly list: readonly Target[] };
  readonly templating: { readonly list: readonly { type: string; query: string }[] };
}

const folder = join(import.meta.dirname, '../../charts/holdfast/files/dashboards');
const boards = readdirSync(folder).map(
  (file) => JSON.parse(readFileSync(join(folder, file), 'utf8')) as Board,
);

const cluster = clusterForTests(JSON.stringify(manifest));
const operator = createServer((_request, response) => {
  void Promise.all([operatorMetrics(), archiverMetrics(), idleReplicatorMetrics()]).then((texts) =>
    response.end(texts.join('')),
  );
});
const enough = new AbortController();
let load: Promise<void>;

beforeAll(async () => {
  await new Promise<void>((resolve) => operator.listen(0, '127.0.0.1', resolve));
  load = commands();
});

afterAll(async () => {
  enough.abort();
  await load;
  operator.close();
});

const prometheus = prometheusForTests({
  ruleFiles: [JSON.stringify({ groups: [{ name: 'one', rules: [FIRING] }] })],
  targets: () => [
    {
      monitor: 'PodMonitor',
      addresses: cluster.members().map(({ ports }) => `127.0.0.1:${ports.metrics}`),
    },
    {
      monitor: 'ServiceMonitor',
      addresses: [`127.0.0.1:${(operator.address() as AddressInfo).port}`],
    },
  ],
});

describe.each(boards)('$title', (board) => {
  const asking = board.panels.filter(({ type }) => type !== 'row');

  test('each panel has a description and a unit, and uses the selected data source', () => {
    const bare = asking.filter(
      ({ description, datasource, fieldConfig, targets }) =>
        description === undefined ||
        fieldConfig?.defaults.unit === undefined ||
        datasource?.uid !== '${datasource}' ||
        targets === undefined,
    );
    expect(bare.map(({ title }) => title)).toEqual([]);
  });

  test('each query returns a value', { timeout: 120_000 }, async () => {
    let silent = asking.flatMap(({ title, targets = [] }) =>
      targets.map(({ expr }) => ({ title, expr: chosen(expr) })),
    );
    const endMs = performance.now() + 60_000;
    for (;;) {
      const answered = await Promise.all(silent.map(({ expr }) => hasValue(expr)));
      silent = silent.filter((_, at) => !answered[at]);
      if (silent.length === 0 || performance.now() > endMs) break;
      await delay(500);
    }
    expect(silent).toEqual([]);
  });

  test('each variable has a value, and each annotation query is valid', async () => {
    for (const { type, query } of board.templating.list) {
      if (type !== 'query') continue;
      const [, selector, label] = /^label_values\((.*), (\w+)\)$/.exec(query) ?? [];
      await prometheus.eventually(`count by (${label}) (${chosen(selector)})`, 1);
    }
    // The result may be empty, because a healthy cluster has no elections.
    for (const { expr } of board.annotations.list) await prometheus.query(chosen(expr));
  });
});

test('the shard state shows the risk after one failure and the outage after two', {
  timeout: 120_000,
}, async () => {
  const primary = await cluster.primaryOf('0001');
  const others = cluster.members().flatMap(({ name }) => (name === primary ? [] : [name]));
  const states = shardStates(`memorycluster="${CLUSTER.memorycluster}"`).replaceAll('[1m]', '[3s]');
  const becomes = async (word: string): Promise<void> => {
    const code = Object.keys(SHARD_STATES).find((key) => SHARD_STATES[Number(key)][0] === word);
    await prometheus.eventually(`${states} == ${code}`, 1);
  };
  await becomes('serving');
  try {
    cluster.kill(others[0], 'SIGSTOP');
    await becomes('at risk: no spare voter');
    cluster.kill(others[1], 'SIGSTOP');
    await becomes('no primary');
  } finally {
    for (const name of others) cluster.kill(name, 'SIGCONT');
  }
  await becomes('serving');
});

/** Substitutes the variables as Grafana does. */
function chosen(query: string): string {
  return query
    .replaceAll('$__rate_interval', '10s')
    .replaceAll('$namespace', CLUSTER.namespace)
    .replaceAll('$memorycluster', CLUSTER.memorycluster)
    .replaceAll('$shard', '.*');
}

async function hasValue(query: string): Promise<boolean> {
  const rows = await prometheus.query(query);
  return rows.some(({ value: [, value] }) => value !== 'NaN');
}

/** Generates reads, writes and errors until the test ends. */
async function commands(): Promise<void> {
  const client = new Cluster(cluster.endpoints.map(({ host, port }) => ({ host, port })));
  client.on('error', () => {});
  for (let round = 0; !enough.signal.aborted; round++) {
    const key = `key:${round % 1000}`;
    const all = Promise.allSettled([
      client.set(key, round, 'PX', 500),
      client.get(key),
      client.get('absent'),
      client.lpush(key, 'not a list'),
      client.ping(),
    ]);
    // The commands may not complete while members are down.
    await Promise.race([all, delay(500)]);
    await delay(5);
  }
  client.disconnect();
}

function idleReplicatorMetrics(): Promise<string> {
  return replicatorMetrics().render(
    { namespace: CLUSTER.namespace, name: CLUSTER.memorycluster },
    { lagMs: 0, error: null, stopReason: null, doneBytes: 0, totalBytes: 0 },
  );
}

/** Returns the metrics of an archiver that has just started. */
function archiverMetrics(): Promise<string> {
  return new ArchiverMetrics().render(
    { namespace: CLUSTER.namespace, name: CLUSTER.memorycluster },
    { windows: [], gaps: [], lagMs: 0, error: null },
  );
}

const metrics = new Metrics({ processMetrics: true });

/** Returns the metrics of an operator with one healthy cluster. The counters increase with each scrape. */
function operatorMetrics(): Promise<string> {
  metrics.set('is_leader', {}, 1);
  metrics.set('memorycluster_ready', CLUSTER, 1);
  metrics.set('memorycluster_stalled', CLUSTER, 0);
  metrics.set('memorycluster_shards', { ...CLUSTER, ready: 'true' }, 1);
  metrics.set('memorycluster_shards', { ...CLUSTER, ready: 'false' }, 0);
  metrics.set('memorycluster_backup_healthy', CLUSTER, 1);
  metrics.set('memorycluster_backup_timestamp_seconds', CLUSTER, Date.now() / 1000 - 3600);
  metrics.set('memorycluster_backup_verified_timestamp_seconds', CLUSTER, Date.now() / 1000 - 7200);
  metrics.depth('MemoryCluster', 0);
  metrics.done('MemoryCluster', 0.02, 'success');
  metrics.applied('StatefulSet', 'changed');
  metrics.requested('GET', 200);
  metrics.watchRestarted('MemoryCluster', 'ECONNRESET');
  metrics.count('member_requests_failed_total', { code: 'ETIMEDOUT' });
  return metrics.registry.metrics();
}
