/**
 * Measures how long the console takes to show a large database and a large cluster in Chromium. The database is a real
 * local cluster. The large cluster is simulated: an API server in this process returns a real member's metrics for
 * each pod. Usage: npm run bench:console
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { invariant } from '#base/invariant.ts';
import { Kubernetes } from '#cli/testing/kubernetes.ts';
import { startConsole } from '#console/server/server.ts';
import { ConsoleTab, launchChromium } from '#console/testing/browser.ts';
import { serveConsole } from '#console/testing/console-process.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import { parseManifests } from '#local/manifest/manifest.ts';

const KEYS = 10_000_000;
const KEYS_PER_COMMAND = 5000;
/** 100 shards of five members. */
const LARGE_SPEC = { numShards: 100, numReplicasPerShard: 4 };
const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec:
  clusterMode: false
  numReplicasPerShard: 0
  tlsEnabled: false
  resources: {limits: {memory: 4Gi}}
  storage: {size: 16Gi}`;

/** Prints the time from the start of an action until the page shows the text. */
async function measure(
  tab: ConsoleTab,
  label: string,
  act: () => Promise<unknown>,
  text: string | RegExp,
): Promise<void> {
  const startedMs = performance.now();
  await act();
  await tab.waitForText(text);
  console.log(`${label}: ${Math.round(performance.now() - startedMs)} ms`);
}

async function fill({ endpoints }: LocalCluster): Promise<void> {
  const client = new Redis(endpoints[0]);
  for (let first = 0; first < KEYS; first += KEYS_PER_COMMAND) {
    const numbers = Array.from({ length: KEYS_PER_COMMAND }, (_, at) => first + at);
    await client.call(
      'MSET',
      numbers.flatMap((number) => [`key:${number}`, `v${number}`]),
    );
  }
  invariant((await client.dbsize()) === KEYS, 'all keys are stored');
  client.disconnect();
}

async function browseKeys(tab: ConsoleTab): Promise<void> {
  const search = (pattern: string) => async (): Promise<void> => {
    await tab.find('textbox', 'Key name or pattern').fill(pattern);
    await tab.page.keyboard.press('Enter');
  };
  await tab.click('link', 'shop');
  await tab.waitForText('Throughput');
  await measure(tab, 'First page of keys', () => tab.click('tab', 'Keys'), /^key:\d+$/);
  await measure(tab, 'Value of a named key', search('key:7654321'), 'v7654321');
  await measure(tab, 'Progress of a search without a match', search('none*'), /^0 keys among/);
}

/** Returns the metrics of the cluster's primary. */
async function measureLargeDatabase(): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-bench-'));
  stack.defer(() => rmSync(directory, { recursive: true }));
  const ready = Promise.withResolvers<LocalCluster>();
  const plane = await LocalControlPlane.open({
    directory,
    basePort: 0,
    manifests: parseManifests('bench', MANIFEST),
    onEvent: (_, event) => {
      if (event.type === 'ready') ready.resolve(event.cluster);
    },
  });
  stack.defer(() => plane.stop());
  await fill(await ready.promise);
  const platform = new LocalPlatform(plane);
  const server = await startConsole({ platform, port: 0 });
  stack.defer(() => server.close());
  await browseKeys(await ConsoleTab.open(stack.use(await launchChromium()), server.url));
  const cluster = await platform.store.get('MemoryCluster', platform.defaultNamespace, 'shop');
  return await platform.metrics(cluster, 'shop-0001-001');
}

async function measureLargeCluster(metrics: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const kubernetes = new Kubernetes();
  await kubernetes.start();
  stack.defer(() => kubernetes.stop());
  kubernetes.refuse = ({ path }) =>
    path.endsWith('/selfsubjectaccessreviews')
      ? { status: 201, body: { status: { allowed: true } } }
      : null;
  const shards = listAt(kubernetes.putCluster({ spec: LARGE_SPEC }), 'status', 'shards');
  for (const member of shards.flatMap((shard) => listAt(shard, 'members'))) {
    const withRole = metrics.replaceAll('role="primary"', `role="${stringAt(member, 'role')}"`);
    kubernetes.metrics.set(`${stringAt(member, 'name')}-0`, withRole);
  }
  const server = await serveConsole('console', '--kubeconfig', kubernetes.kubeconfig, '-n', 'app');
  stack.defer(() => server.stop());
  const tab = await ConsoleTab.open(stack.use(await launchChromium()), server.url);
  await tab.waitForText('100 shards, 500 members');
  const loaded = `performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)`;
  console.log(`First load: ${Math.round((await tab.page.evaluate<number>(loaded)) / 1000)} kB`);
  await measure(tab, 'Map of 500 members', () => tab.click('link', 'shop'), 'Shard 0001');
  await measure(tab, 'Their charts, after the map', () => Promise.resolve(), 'Throughput');
  await measure(tab, 'Next page of the map', () => tab.click('button', 'next page'), 'Shard 0013');
  await measure(
    tab,
    'One shard by number',
    () => tab.find('textbox', 'Find a shard').fill('0099'),
    'Shard 0099',
  );
}

await measureLargeCluster(await measureLargeDatabase());
