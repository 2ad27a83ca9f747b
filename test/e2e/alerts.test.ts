/**
 * Evaluates the chart's alert rules in a real Prometheus, which scrapes the members and the operator through the API
 * server. Losing a zone must fire only the expected alert, which must resolve when the zone returns.
 */
import { expect, onTestFinished, test } from 'vitest';
import { RELEASE_NAMESPACE } from '#monitoring/alerts/operator.ts';
import { ALERTS, ruleGroups } from '#monitoring/alerts/render.ts';
import { Prometheus } from '../metrics/prometheus.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';
import { withoutPower } from './power-cut.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';
import { IS_FULL } from './size.ts';

/** Replaces each rule's `for` duration. It is long enough for the other operator replica to take over. */
const FOR = '45s';
const PATIENCE = { timeout: 180_000, interval: 1000 };

async function watch(namespace: Namespace): Promise<Prometheus> {
  const terminal = await Terminal.open(namespace);
  onTestFinished(() => terminal.close());
  const output = await terminal.leaveRunning(
    `kubectl proxy --port 0 --accept-paths '/proxy/metrics$'`,
  );
  const proxy = output.split(' ').at(-1);
  const addressesOf = async (where: string, name: string, port: number): Promise<string[]> => {
    const chosen = ['-n', where, '-l', `app.kubernetes.io/name=${name}`];
    const pods = await kubectl([
      'get',
      'pods',
      ...chosen,
      '-o',
      'jsonpath={.items[*].metadata.name}',
    ]);
    return pods
      .split(' ')
      .map((pod) => `${proxy}/api/v1/namespaces/${where}/pods/${pod}:${port}/proxy/metrics`);
  };
  const members = await addressesOf(namespace.name, 'holdfast', 9121);
  const operators = await addressesOf(SYSTEM_NAMESPACE, 'holdfast-operator', 8080);
  const rules = JSON.stringify(ruleGroups(ALERTS.map((alert) => ({ ...alert, for: FOR }))));
  const prometheus = new Prometheus();
  onTestFinished(() => prometheus.stop());
  await prometheus.start(
    [
      { monitor: 'PodMonitor', addresses: members },
      { monitor: 'ServiceMonitor', addresses: operators },
    ],
    // This Prometheus labels every target with the namespace `of-the-pod`.
    [rules.replaceAll(RELEASE_NAMESPACE, 'of-the-pod')],
  );
  return prometheus;
}

test.runIf(IS_FULL)(
  "losing a primary's zone fires HoldfastMajorityAtRisk until the zone returns",
  async () => {
    const namespace = await Namespace.create('e2e-alerts');
    onTestFinished(() => namespace.drop());
    await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 1 }));
    await namespace.ready('shop');
    await namespace.settled('shop');
    const prometheus = await watch(namespace);
    const namesIn = async (expression: string): Promise<readonly string[]> =>
      (await prometheus.query(expression)).map(({ metric }) => metric['alertname']);
    await prometheus.eventually('holdfast_voters_in_touch == 3', 1);
    await prometheus.eventually('holdfast_operator_is_leader == 1', 1);

    const [{ primary }] = (await namespace.cluster('shop')).status.shards;
    const { spec } = await namespace.get('pod', `${primary}-0`);
    const fired = (): Promise<readonly string[]> =>
      namesIn('last_over_time(ALERTS{alertstate="firing"}[1h])');
    await withoutPower(String(spec?.['nodeName']), async () => {
      await expect.poll(fired, PATIENCE).toContain('HoldfastMajorityAtRisk');
      // No other alert may be pending.
      await expect.poll(() => namesIn('ALERTS'), PATIENCE).toEqual(['HoldfastMajorityAtRisk']);
    });
    await namespace.settled('shop');
    await prometheus.eventually('holdfast_voters_in_touch == 3', 1);
    await prometheus.eventually('ALERTS', 0);
    expect(await fired()).toEqual(['HoldfastMajorityAtRisk']);
  },
);
