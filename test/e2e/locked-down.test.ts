/**
 * Runs the operator as a platform team would: restricted to a list of namespaces, and with a default-deny NetworkPolicy
 * in its own namespace and in the cluster's. The tests share one cluster and run in order. The release gets its
 * previous values back afterward.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf } from '../docs/excerpts.ts';
import { bucketKeys, NO_BUCKET, startBucket } from './bucket.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { acl, API, helm, memoryCluster, Namespace } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, run } from './shell.ts';
import { IS_FULL } from './size.ts';

const DOOMED = 'e2e-doomed';
const VOLUME = { volumeClaim: { name: 'backups' } };
const STORE = { to: [{ podSelector: { matchLabels: { app: 's3' } } }], ports: [{ port: 7070 }] };

let namespace: Namespace;
let doomed: Namespace;
let valuesBefore = '';
let notes = '';
let backups: object = VOLUME;

function policy(name: string, spec: object): object {
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name }, spec };
}

const DEFAULT_DENY = policy('default-deny', {
  podSelector: {},
  policyTypes: ['Ingress', 'Egress'],
});

function system(...words: string[]): Promise<string> {
  return kubectl(['-n', SYSTEM_NAMESPACE, ...words]);
}

function upgrade(values: string, ...words: string[]): Promise<string> {
  const chart = join(PROJECT_FOLDER, 'charts', 'holdfast');
  const all = ['upgrade', RELEASE, chart, '-n', SYSTEM_NAMESPACE, '--wait', '-f', '-', ...words];
  return run('helm', all, { input: values });
}

/** Returns the output of `holdfast status`, also if its exit code reports a problem. */
function status(): Promise<string> {
  const words = ['status', 'shop', '-n', namespace.name];
  return run(join(PROJECT_FOLDER, 'bin/holdfast'), words).catch((error: Error) => error.message);
}

async function primary(): Promise<string> {
  return (await namespace.cluster('shop')).status.shards[0].primary ?? '';
}

async function replaced(old: string): Promise<void> {
  await eventually(`${old} is not the primary`, 60_000, async () =>
    (await primary()) === old ? undefined : true,
  );
  await namespace.settled('shop');
}

function patch(spec: object): Promise<string> {
  const body = JSON.stringify({ spec });
  return namespace.kubectl('patch', 'memorycluster', 'shop', '--type=merge', '-p', body);
}

async function isServed(within: Namespace, name: string): Promise<void> {
  await within.apply(acl(name, []));
  await eventually(
    `${within.name} is served`,
    90_000,
    async () => (await within.get('acl', name)).status,
  );
}

beforeAll(async () => {
  namespace = await Namespace.create('e2e-locked-down');
  doomed = await Namespace.create(DOOMED);
  await namespace.apply(DEFAULT_DENY);
  await kubectl(['-n', SYSTEM_NAMESPACE, 'apply', '-f', '-'], {
    input: JSON.stringify(DEFAULT_DENY),
  });
  valuesBefore = await helm('get', 'values', RELEASE, '-n', SYSTEM_NAMESPACE, '-o', 'json');
  const { networkPolicy } = parse(blockOf('docs/reference/network.md', 'backupEgress')) as {
    networkPolicy: { backupEgress: object[] };
  };
  const values = {
    replicas: 1,
    watchNamespaces: [namespace.name, DOOMED, 'e2e-never-created'],
    networkPolicy: { backupEgress: [...networkPolicy.backupEgress, STORE] },
    test: { cluster: 'shop', timeoutSeconds: 60 },
  };
  notes = await upgrade(JSON.stringify(values), '--reuse-values');
  await namespace.apply(memoryCluster('shop', { numShards: 1, access: { egressRules: 'Never' } }));
  if (NO_BUCKET === null) {
    const podSelector = STORE.to[0].podSelector;
    await namespace.apply(bucketKeys(), policy('s3', { podSelector, ingress: [{}] }));
    backups = { s3: await startBucket(namespace) };
  } else {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    const metadata = { name: 'backups' };
    await namespace.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
  }
});

afterAll(async () => {
  await system('delete', 'networkpolicy', 'default-deny', '--ignore-not-found');
  if (valuesBefore !== '') await upgrade(valuesBefore, '--reset-values');
  await namespace.drop();
  await doomed.drop();
});

test('a watched namespace that does not exist causes a warning, and the upgrade succeeds', () => {
  expect(notes).toContain('the namespace e2e-never-created is missing');
});

test('members that cannot reach each other are reported as disconnected', async () => {
  const condition = { type: 'QuorumHealthy', status: 'False', reason: 'VotersDisconnected' };
  await namespace.waitFor('memorycluster', 'shop', condition);
  expect(await status()).toContain('shop cannot be created: the voters of shard 0001 respond');
  expect(await namespace.eventReasons('MemoryCluster', 'shop')).not.toContain('AllVotersHealthy');
});

test('under default-deny, the cluster becomes ready and passes the test of the chart', async () => {
  await patch({ access: null });
  console.log(`e2e: ready ${await namespace.ready('shop')} ms after egress was allowed`);
  await namespace.settled('shop');
  await helm('test', RELEASE, '-n', SYSTEM_NAMESPACE);
});

test('planned failovers leave no Warning Event', async () => {
  const warnings = (): Promise<string> =>
    namespace.kubectl(
      'get',
      'events',
      '--field-selector=type=Warning',
      '-o',
      'custom-columns=:.metadata.name,:.count,:.message',
    );
  const before = await warnings();
  for (const token of [1, 2, 3, 4, 5]) {
    const old = await primary();
    const annotation = `holdfast.dev/failover=0001@${token}`;
    await namespace.kubectl('annotate', 'memorycluster', 'shop', '--overwrite', annotation);
    await replaced(old);
  }
  expect(await warnings()).toBe(before);
});

test('under default-deny, the cluster fails over and is backed up with narrowed egress', async () => {
  await namespace.apply(parse(blockOf('docs/reference/network.md', 'web-to-shop')) as object);
  const client = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  await namespace.kubectl('label', 'pod', client.name, 'app=web');
  const redis = (...words: string[]): Promise<string> =>
    client.exec(['redis-cli', '-c', '-h', 'shop', '--tls', '--cacert', '/ca/ca.crt', ...words]);
  await expect.poll(() => redis('set', 'key', 'kept'), { timeout: 60_000 }).toBe('OK\n');
  const old = await primary();
  // A replica redirects to the primary, as it does for `kubectl holdfast connect`.
  const replica = old.endsWith('001') ? 'shop-0001-002-0' : 'shop-0001-001-0';
  const inPod = ['timeout', '20', 'redis-cli', '-c', '--tls', '--cacert', '/tls/client/ca.crt'];
  expect(await namespace.kubectl('exec', replica, '--', ...inPod, 'get', 'key')).toBe('kept\n');
  await namespace.kubectl('delete', 'pod', `${old}-0`, '--grace-period=0', '--force');
  await replaced(old);
  await expect.poll(() => redis('get', 'key'), { timeout: 60_000 }).toBe('kept\n');
  const spec = { clusterName: 'shop', backups };
  await namespace.apply({ apiVersion: API, kind: 'Snapshot', metadata: { name: 'one' }, spec });
  const [job] = await eventually('the backup job has a policy', 60_000, async () => {
    const found = await namespace.list('networkpolicies', 'holdfast.dev/courier');
    return found.length === 0 ? undefined : found;
  });
  expect(job.spec?.['egress']).not.toContainEqual({});
  await namespace.waitFor('snapshot', 'one', { type: 'Ready', status: 'True' });
});

test.runIf(IS_FULL)('a zone that is down is named once', async () => {
  const operatorNode = await system('get', 'pods', '-o', 'jsonpath={.items[*].spec.nodeName}');
  const { name = '', zone = '' } =
    (await driver().nodes()).find((node) => !operatorNode.includes(node.name)) ?? {};
  await driver().stopNode(name);
  try {
    const down = { type: 'NodesDown', status: 'True', reason: 'ZoneDown' };
    console.log(`e2e: ZoneDown after ${await namespace.waitFor('memorycluster', 'shop', down)} ms`);
    const text = await status();
    expect(text).toContain(`shop is available, but zone ${zone} is down`);
    expect(text.match(/→/g)).toHaveLength(1);
  } finally {
    await driver().startNode(name);
  }
  await namespace.settled('shop');
});

test('a deleted watched namespace does not wait for the finalizers of the operator', async () => {
  await doomed.apply(
    memoryCluster('last', {
      numShards: 1,
      suspend: true,
      backups: VOLUME,
      storage: { reclaimPolicy: 'Delete' },
    }),
    {
      apiVersion: API,
      kind: 'Snapshot',
      metadata: { name: 'old' },
      spec: { clusterName: 'last', deletionPolicy: 'Delete' },
    },
  );
  for (const object of ['memorycluster/last', 'snapshot/old']) {
    await doomed.kubectl('wait', object, '--for=jsonpath={.metadata.finalizers}', '--timeout=60s');
  }
  // The namespace controller deletes objects in no fixed order. This is the worst one.
  await doomed.kubectl('delete', 'rolebindings', '--all');
  const startedMs = performance.now();
  await kubectl(['delete', 'namespace', DOOMED, '--wait', '--timeout=90s']);
  console.log(`e2e: the namespace is gone after ${Math.round(performance.now() - startedMs)} ms`);
  await isServed(namespace, 'after-deletion');
});

test('status reports a stopped operator, and a restarted one serves the remaining namespace', async () => {
  await system('scale', 'deployment', RELEASE, '--replicas=0');
  await expect.poll(status, { timeout: 60_000 }).toContain('the operator is not running');
  await system('scale', 'deployment', RELEASE, '--replicas=1');
  await isServed(namespace, 'after-restart');
  await expect.poll(status, { timeout: 60_000 }).toMatch(/^shop is healthy/);
});

test('the operator cannot change resources in a namespace that it does not watch', async () => {
  const other = await Namespace.create('e2e-unwatched');
  try {
    await other.apply(memoryCluster('shop', { numShards: 1 }));
    const operator = `--as=system:serviceaccount:${SYSTEM_NAMESPACE}:${RELEASE}`;
    const body = JSON.stringify({ spec: { numShards: 2 } });
    await expect(
      other.kubectl('patch', 'memorycluster', 'shop', '--type=merge', '-p', body, operator),
    ).rejects.toThrow('only in watchNamespaces');
  } finally {
    await other.drop();
  }
});

test('a watched namespace that returns is served again without a restart', async () => {
  const pods = (): Promise<string> => system('get', 'pods', '-o', 'name');
  const before = await pods();
  doomed = await Namespace.create(DOOMED);
  await upgrade('{}', '--reuse-values');
  await isServed(doomed, 'returned');
  expect(await pods()).toBe(before);
});
