/**
 * Tests the alerts against a real cluster: none fires while it is healthy, and the right ones fire when members stop.
 */
import { Cluster } from 'ioredis';
import { expect, test } from 'vitest';
import { ruleGroups } from '#monitoring/alerts/render.ts';
import { clusterForTests } from '../wire/cluster.ts';
import { prometheusForTests } from './prometheus.ts';

const manifest = {
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'MemoryCluster',
  metadata: { name: 'watched' },
  spec: { numReplicasPerShard: 1, tlsEnabled: false },
};
const cluster = clusterForTests(JSON.stringify(manifest));

/** The member alerts, which the chart installs even if the operator is not scraped, with `for` shortened to seconds. */
const [{ name, rules }] = ruleGroups().groups;
const soon = { groups: [{ name, rules: rules.map((rule) => ({ ...rule, for: '2s' })) }] };

const prometheus = prometheusForTests({
  targets: () => [
    {
      monitor: 'PodMonitor',
      addresses: cluster.members().map(({ ports }) => `127.0.0.1:${ports.metrics}`),
    },
  ],
  ruleFiles: [JSON.stringify(soon)],
});

test('no alert fires under load, and alerts for a missing member and a stopped shard fire until they recover', async () => {
  const firing = (alert: string): string =>
    `ALERTS{alertname="${alert}",alertstate="firing",memorycluster="watched",shard="0001"}`;
  // A cluster client, which follows the current primary.
  const client = new Cluster([...cluster.endpoints]);
  client.on('error', () => undefined);
  await prometheus.eventually('holdfast_voters_in_touch == 3', 1);
  const before = await prometheus.query('sum(holdfast_commands_by_access_total{access="write"})');
  for (let written = 0; written < 20_000; written += 500) {
    const batch = client.pipeline();
    for (let i = 0; i < 500; i++) batch.set(`key-${written + i}`, 'x'.repeat(100));
    await batch.exec();
  }
  const rise = Number(before[0].value[1]) + 20_000;
  await prometheus.eventually(
    `sum(holdfast_commands_by_access_total{access="write"}) >= ${rise}`,
    1,
  );
  // No alert has fired since the start. Pending alerts are allowed: a busy machine can briefly lose a primary.
  const fired = 'last_over_time(ALERTS{alertstate="firing"}[10m])';
  expect(await prometheus.query(fired)).toEqual([]);

  const [{ metric }] = await prometheus.query('holdfast_role{role="primary"} == 1');
  const { member: primary } = metric;
  const replica = ['watched-0001-001', 'watched-0001-002'].find((one) => one !== primary) ?? '';
  cluster.kill(replica, 'SIGSTOP');
  await prometheus.eventually(firing('HoldfastMajorityAtRisk'), 1);
  expect(await client.set('still', 'served')).toBe('OK');
  cluster.kill(primary, 'SIGSTOP');
  await prometheus.eventually(firing('HoldfastNoPrimary'), 1);

  cluster.kill(replica, 'SIGCONT');
  cluster.kill(primary, 'SIGCONT');
  await prometheus.eventually('ALERTS', 0);
  client.disconnect();
});
