/**
 * Tests the Service `<cluster>-primary`, which selects a label that the operator sets. With `E2E_FULL`, it also
 * measures the outage of each endpoint if one node takes both the primary and the leading operator.
 */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { Change } from './change.ts';
import { driver } from './choose-driver.ts';
import { ClientPod, type RunningProgram } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { holder, system } from './operator-pods.ts';
import { withoutPower } from './power-cut.ts';
import { listResources } from './read.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { IS_FULL } from './size.ts';

/** Writes through each endpoint four times a second, each time with a new client that gets one second. */
const PROBE = `
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const never = () => null;
const direct = (host) => new Redis({ host, retryStrategy: never });
const clients = {
  'shop-primary': () => direct('shop-primary'),
  shop: () => process.env.CLUSTER_MODE === 'true' ? new Cluster([{ host: 'shop', port: 6379 }], { clusterRetryStrategy: never }) : direct('shop'),
  Sentinel: () => new Redis({ sentinels: [{ host: 'shop', port: 26379 }], name: 'shop', retryStrategy: never, sentinelRetryStrategy: never }),
};
async function write(endpoint) {
  const client = clients[endpoint]().on('error', never);
  const isOk = (await Promise.race([client.set('probe', 'x').catch(never), sleep(1000)])) === 'OK';
  client.disconnect();
  console.log(JSON.stringify({ endpoint, isOk, atMs: Math.round(performance.now()) }));
}
setInterval(() => Object.keys(clients).forEach(write), 250);
process.stdin.once('data', () => process.stdout.write('', () => process.exit(0)));
`;
const ENDPOINTS = ['shop-primary', 'shop', 'Sentinel'];
/** An endpoint counts as working after this many successful writes in a row. */
const STEADY_WRITES = 20;

interface Attempt {
  readonly endpoint: string;
  readonly isOk: boolean;
  readonly atMs: number;
}

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName: string };
}

let namespace: Namespace;

beforeEach(async () => {
  namespace = await Namespace.create('e2e-primary-service');
});

afterEach(async () => {
  await namespace.drop();
});

async function create(clusterMode: boolean): Promise<void> {
  await namespace.apply(memoryCluster('shop', { clusterMode, tlsEnabled: false }));
  await namespace.ready('shop');
  await namespace.settled('shop');
}

async function primaryPod(): Promise<string> {
  return `${(await namespace.cluster('shop')).status.shards[0].primary}-0`;
}

/** Moves the primary and the operator's leadership to one node, and returns that node. */
async function colocate(): Promise<string> {
  const members = await namespace.list<Pod>('pods', 'app.kubernetes.io/component=data');
  const operators = (): Promise<Pod[]> => listResources('pods', SYSTEM_NAMESPACE, '');
  const member = await eventually('the leader runs beside a data member', 180_000, async () => {
    await system('rollout', 'status', 'deployments', '--timeout=120s');
    const [leader, pods] = [await holder(), await operators()];
    const node = pods.find(({ metadata }) => metadata.name === leader)?.spec.nodeName;
    if (node === undefined) return undefined;
    const beside = members.find(({ spec }) => spec.nodeName === node);
    if (beside !== undefined && pods.some(({ spec }) => spec.nodeName !== node)) return beside;
    await system('delete', 'pod', leader);
    return undefined;
  });
  if ((await primaryPod()) !== member.metadata.name)
    await namespace.kubectl('annotate', 'memorycluster', 'shop', 'holdfast.dev/failover=0001@1');
  await expect.poll(primaryPod, { timeout: 60_000, interval: 500 }).toBe(member.metadata.name);
  await namespace.settled('shop');
  return member.spec.nodeName;
}

function attemptsOf(lines: readonly string[], endpoint: string): Attempt[] {
  return lines
    .map((line) => JSON.parse(line) as Attempt)
    .filter((one) => one.endpoint === endpoint);
}

async function untilSteady(probe: RunningProgram): Promise<void> {
  const from = probe.lines.length;
  await eventually('every endpoint accepts writes', 180_000, async () => {
    const failing = ENDPOINTS.filter((endpoint) => {
      const last = attemptsOf(probe.lines.slice(from), endpoint).slice(-STEADY_WRITES);
      return last.filter(({ isOk }) => isOk).length < STEADY_WRITES;
    });
    if (failing.length === 0) return true;
    throw new Error(`${failing.join(', ')} ${probe.failure}`);
  });
}

function describeOutage(attempts: readonly Attempt[]): string {
  const written = attempts.filter(({ isOk }) => isOk).map(({ atMs }) => atMs);
  const failed = attempts.filter(({ isOk }) => !isOk).map(({ atMs }) => atMs);
  const gapMs = Math.max(...written.slice(1).map((atMs, i) => atMs - written[i]));
  const spanMs = (failed.at(-1) ?? 0) - (failed.at(0) ?? 0);
  return `no write for ${gapMs} ms; ${failed.length} new clients failed within ${spanMs} ms`;
}

test('the primary Service follows a failover while the cluster is paused', async () => {
  // In cluster mode, a replica redirects a write instead of forwarding it.
  await create(true);
  const pod = await ClientPod.start(namespace, { caConfigMap: '' });
  await (await Change.begin(namespace, 'shop', { paused: true })).observed();
  const before = await primaryPod();
  await namespace.kubectl('delete', 'pod', before);
  const write = ['timeout', '3', 'redis-cli', '-h', 'shop-primary', 'SET', 'key', 'value'];
  await expect.poll(() => pod.exec(write), { timeout: 60_000, interval: 1000 }).toBe('OK\n');
  await expect.poll(primaryPod, { timeout: 30_000, interval: 500 }).not.toBe(before);
});

test.runIf(IS_FULL).for([true, false])(
  'every endpoint recovers while the node of the primary and the leading operator is off (cluster mode: %s)',
  async (clusterMode) => {
    await create(clusterMode);
    const node = await colocate();
    const other = (await driver().nodes()).find(({ name }) => name !== node);
    const pod = await ClientPod.start(namespace, { caConfigMap: '', node: other?.name ?? '' });
    const words = ['node', '--input-type=module', '--eval', PROBE];
    const probe = pod.start(words, { CLUSTER_MODE: String(clusterMode) });
    await untilSteady(probe);
    const from = probe.lines.length - 2 * ENDPOINTS.length;
    const lines = await withoutPower(node, async () => {
      await untilSteady(probe);
      return (await probe.stop()).slice(from);
    });
    for (const endpoint of ENDPOINTS) {
      const outage = describeOutage(attemptsOf(lines, endpoint));
      console.log(`e2e: power cut, clusterMode ${clusterMode}, ${endpoint}: ${outage}`);
    }
    await namespace.settled('shop', 300_000);
  },
);
