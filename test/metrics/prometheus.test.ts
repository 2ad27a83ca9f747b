/**
 * Tests that a real Prometheus scrapes every declared metric from real nodes, and that promtool accepts the metrics.
 */
import { spawnSync } from 'node:child_process';
import { createServer } from 'node:http';
import type { ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { CLOUDWATCH } from '#monitoring/metrics/cloudwatch.ts';
import { METRICS, type MetricKey } from '#monitoring/metrics/metrics.ts';
import { metricName } from '#node/admin/metrics/registry.ts';
import { Metrics as OperatorMetrics } from '#operator/runtime/metrics.ts';
import { clusterForTests } from '../wire/cluster.ts';
import { prometheusForTests } from './prometheus.ts';

const manifest = {
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'MemoryCluster',
  metadata: { name: 'metrics' },
  spec: { numReplicasPerShard: 1, tlsEnabled: false },
};
const cluster = clusterForTests(JSON.stringify(manifest));
const operatorMetrics = createServer((_request, response) => {
  void answerMetrics(response);
});

beforeAll(async () => {
  const client = new Cluster([...cluster.endpoints]);
  client.on('error', () => {});
  await client.set('greeting', 'hello');
  await client.eval('return 1', 0).catch(() => {}); // counted even without an interpreter
  // A command has a series only after its first call. The shard may still be raising its format level.
  await vi.waitFor(() => client.call('JSON.SET', 'document', '$', '1'), 30_000);
  await client.call('JSON.GET', 'document');
  await client.call('FT.CREATE', 'index', 'SCHEMA', 'kind', 'TAG');
  await client.call('FT.SEARCH', 'index', '*');
  client.disconnect();
  await new Promise<void>((resolve) => operatorMetrics.listen(0, '127.0.0.1', resolve));
});

afterAll(() => {
  operatorMetrics.close();
});

const prometheus = prometheusForTests({
  targets: () => [
    {
      monitor: 'PodMonitor',
      addresses: cluster.members().map(({ ports }) => `127.0.0.1:${ports.metrics}`),
    },
    {
      monitor: 'ServiceMonitor',
      addresses: [`127.0.0.1:${(operatorMetrics.address() as AddressInfo).port}`],
    },
  ],
});

test('Prometheus scrapes every member', async () => {
  await prometheus.eventually('up{job="holdfast"} == 1', cluster.members().length);
});

test('every declared metric is exported with its help and type', async () => {
  const [member] = cluster.members();
  const text = await (await fetch(`http://127.0.0.1:${member.ports.metrics}/metrics`)).text();
  for (const key of Object.keys(METRICS) as MetricKey[]) {
    const name = metricName(key);
    expect(text).toContain(`# HELP ${name} `);
    expect(text).toContain(`# TYPE ${name} `);
  }
  const checked = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' });
  const faults = `${checked.stdout}${checked.stderr}`
    .split('\n')
    .filter((line) => line.startsWith('holdfast_'));
  expect(faults).toEqual([]);
});

test('the metrics of a healthy shard show one primary, one lease and committed writes', async () => {
  const labels = 'memorycluster="metrics",shard="0001"';
  await prometheus.eventually(`holdfast_role{${labels},role="primary"} == 1`, 1);
  expect(await prometheus.query(`holdfast_lease_valid{${labels}} == 1`)).toHaveLength(1);
  await prometheus.eventually(`holdfast_raft_term{${labels}} >= 1`, 3);
  for (const expression of [
    `holdfast_voters{${labels}} == 3 and holdfast_voters_in_touch{${labels}} == 3`,
    `holdfast_peer_output_bytes_total{${labels}} > 0 and holdfast_lease_valid{${labels}} == 1`,
    `holdfast_commit_duration_seconds_count{${labels}} > 0`,
    `holdfast_log_room_bytes{${labels}} > 0 and holdfast_lease_valid{${labels}} == 1`,
  ]) {
    await prometheus.eventually(expression, 1);
  }
  const memory = await prometheus.query(`holdfast_database_memory_usage_percentage{${labels}}`);
  expect(memory).toHaveLength(3);
});

test('every CloudWatch equivalent returns a value', async () => {
  for (const { expression } of CLOUDWATCH) {
    if (expression !== null) await prometheus.eventually(expression);
  }
});

test('no label of a metric collides with one that Prometheus adds in Kubernetes', async () => {
  await prometheus.eventually('holdfast_peer_link_up{peer="metrics-0001-002"}', 2);
  await prometheus.eventually('holdfast_operator_memorycluster_ready{namespace="app"}', 1);
  const all = await prometheus.query('{job=~"holdfast|operator"}');
  const labels = new Set(all.flatMap(({ metric }) => Object.keys(metric)));
  expect([...labels].filter((label) => label.startsWith('exported_'))).toEqual([]);
});

async function answerMetrics(response: ServerResponse): Promise<void> {
  const metrics = new OperatorMetrics({ processMetrics: true });
  metrics.set('memorycluster_ready', { namespace: 'app', memorycluster: 'shop' }, 1);
  const text = await metrics.registry.metrics();
  response.writeHead(200, { 'content-type': metrics.registry.contentType });
  response.end(text);
}
