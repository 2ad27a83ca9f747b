/**
 * Runs the code blocks of the README and the manual in the order of a cluster's life cycle. Each test continues from
 * the state that the previous one left. The chart is reinstalled for these tests and restored afterward. Runs only with
 * E2E_FULL=1.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf, lineOf, withReal } from '../docs/excerpts.ts';
import { change } from './change.ts';
import { driver } from './choose-driver.ts';
import { helm, memoryCluster, Namespace } from './cluster.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { Terminal } from './pasted.ts';
import { RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';

const [REPOSITORY, TAG] = holdfastImage().split(/:(?=[^:]+$)/);
const MONITORING_KINDS = ['PodMonitor', 'ServiceMonitor', 'PrometheusRule'];

let namespace: Namespace;
let terminal: Terminal;
/** A terminal in the operator's namespace, with the chart in its folder. */
let administrator: Terminal;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-pages');
  terminal = await Terminal.open(namespace);
  administrator = await Terminal.open({ name: SYSTEM_NAMESPACE });
  symlinkSync(join(PROJECT_FOLDER, 'charts'), join(administrator.folder, 'charts'));
  await administrator.paste(`helm get values ${RELEASE} --output yaml > set-up.yaml`);
  await helm('uninstall', RELEASE, '--namespace', SYSTEM_NAMESPACE, '--wait');
});

afterAll(async () => {
  await namespace.drop();
  await administrator.paste(
    `helm upgrade --install ${RELEASE} charts/holdfast --reset-values -f set-up.yaml --wait`,
  );
  await kubectl(['delete', 'crd', '-l', 'holdfast.dev/e2e']);
  await Promise.all([terminal.close(), administrator.close()]);
});

function ask(cluster: string, command: string): Promise<string> {
  return terminal.paste(`kubectl holdfast connect ${cluster} -- ${command}`);
}

function specOf(manifest: string): object {
  return (parse(manifest) as { spec: object }).spec;
}

async function setPaused(paused: boolean): Promise<void> {
  const patch = JSON.stringify({ spec: { paused } });
  await namespace.kubectl('patch', 'memorycluster', 'shop', '--type=merge', '-p', patch);
  await namespace.kubectl('wait', 'memorycluster/shop', `--for=condition=Paused=${paused}`);
}

async function memberIds(): Promise<ReadonlyMap<string, string | undefined>> {
  const [{ members }] = (await namespace.cluster('shop')).status.shards;
  return new Map(
    members.filter(({ voter }) => voter).map(({ name, memberId }) => [name, memberId]),
  );
}

/** Checks that `action` gives exactly the named voters a new `memberId`, and that the test key survives. */
async function expectReplaced(
  names: readonly string[],
  action: () => Promise<unknown>,
): Promise<void> {
  const before = await memberIds();
  await action();
  const replaced = async (): Promise<readonly string[]> =>
    [...(await memberIds())].filter(([name, id]) => id !== before.get(name)).map(([name]) => name);
  await expect.poll(replaced, { timeout: 180_000, interval: 500 }).toEqual(names);
  const healthy = { type: 'QuorumHealthy', status: 'True', reason: 'AllVotersHealthy' };
  await namespace.waitFor('memorycluster', 'shop', healthy);
  await namespace.settled('shop');
  expect(await ask('shop', 'get greeting')).toBe('hello\n');
}

test('README: install the chart and create a first cluster', async () => {
  const image = { 'repository=holdfast': `repository=${REPOSITORY}`, 'tag=dev': `tag=${TAG}` };
  const line = lineOf('README.md', 'helm install');
  // A release can be installed only once, so the other pages must have the same command.
  expect(lineOf('docs/tutorial/kubernetes.md', 'helm install')).toBe(line);
  expect(lineOf('docs/how-to/install.md', 'helm install')).toBe(line);
  const install = withReal(line, image);
  expect(await administrator.paste(install)).toContain('STATUS: deployed');
  expect(await terminal.paste(blockOf('README.md', 'kind: MemoryCluster'))).toMatch(/^OK$/m);
  await namespace.settled('shop');
});

test('tutorial: create a cluster, write, fail over, back up and clean up', async () => {
  const own = await Namespace.create('e2e-pages-tutorial');
  onTestFinished(() => own.drop());
  const reader = await Terminal.open(own);
  onTestFinished(() => reader.close());
  const pods = await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'kind: MemoryCluster'));
  expect(pods.match(/^shop-\S+/gm)).toEqual([
    'shop-0001-001-0',
    'shop-0001-002-0',
    'shop-0001-l01-0',
  ]);
  await own.settled('shop');
  expect(await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'set greeting'))).toBe('OK\n');

  const show = blockOf('docs/tutorial/kubernetes.md', 'get pods -l holdfast.dev/cluster=shop,');
  const primaries = async (): Promise<readonly string[]> =>
    (await reader.paste(show)).match(/^shop-\S+/gm) ?? [];
  const patience = { timeout: 60_000, interval: 500 };
  await expect.poll(primaries, patience).toHaveLength(1);
  const [before] = await primaries();
  await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'kubectl delete pod'));
  expect(await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'get greeting'))).toBe(
    'hello\n',
  );
  const successor = before === 'shop-0001-001-0' ? 'shop-0001-002-0' : 'shop-0001-001-0';
  await expect.poll(primaries, patience).toEqual([successor]);

  const snapshots = await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'kind: Snapshot'));
  expect(snapshots).toMatch(/^first +shop /m);
  await reader.paste(blockOf('docs/tutorial/kubernetes.md', 'kubectl delete snapshot'));
  await expect
    .poll(() => reader.paste('kubectl get pvc -o name'), { ...patience, timeout: 120_000 })
    .toBe('');
});

test("kubectl plugin: install the package and show the cluster's status", async () => {
  await terminal.paste(`npm pack '${PROJECT_FOLDER}'`);
  const install = blockOf('docs/how-to/kubectl-plugin.md', 'npm install --global');
  expect(await terminal.paste(install)).toContain('shop is healthy');
  const output = await terminal.paste(
    blockOf('docs/how-to/kubectl-plugin.md', 'holdfast status shop'),
  );
  expect(output).toMatch(/^shop is healthy\n└─ shard 0001 {2}available {2}slots 0-16383\n/);
  expect(output).toMatch(/shop-0001-00\d {2}primary .* available .* of .*%\)/);
  expect(output).toContain('Secret    shop-connection');
});

test('kubectl plugin: connect to a cluster, also as a named user', async () => {
  const [interactive, asUser] = blockOf('docs/how-to/kubectl-plugin.md', 'holdfast connect').split(
    /\n(.*)/s,
  );
  expect(await terminal.paste(interactive, 'get greeting\n')).toMatch(/^hello$/m);
  await terminal.paste(blockOf('docs/how-to/manage-users.md', 'kubectl create secret'));
  await terminal.paste('kubectl apply -f -', blockOf('docs/how-to/manage-users.md', 'kind: User'));
  await change(namespace, 'shop', specOf(blockOf('docs/how-to/manage-users.md', 'aclName')));
  await namespace.settled('shop');
  expect(await terminal.paste(asUser)).toBe('hello\n');
  expect(await ask('shop', 'acl whoami')).toBe('app-user\n');
});

test('backups: back up to a volume', async () => {
  expect(await ask('shop', 'set session ann ex 3600')).toBe('OK\n');
  await terminal.paste(
    'kubectl apply -f -',
    blockOf('docs/how-to/back-up.md', 'PersistentVolumeClaim'),
  );
  const output = await terminal.paste(blockOf('docs/how-to/back-up.md', 'kubectl wait snapshot'));
  expect(output).toMatch(/^before-the-sale +shop /m);
  const { status } = await namespace.get('snapshot', 'before-the-sale');
  expect(status?.['manifest']).toMatch(/^shop\/.+\/before-the-sale-\w+\.json$/);
});

test('backups: restore with the original or with shifted expiry times', async () => {
  const expiryIn = async (cluster: string): Promise<number> => {
    await namespace.ready(cluster);
    expect(await ask(cluster, 'get greeting')).toBe('hello\n');
    return Number(await ask(cluster, 'pexpiretime session'));
  };
  const givenMs = await expiryIn('shop');
  await terminal.paste('kubectl apply -f -', blockOf('docs/how-to/restore.md', 'shop-again'));
  expect(await expiryIn('shop-again')).toBe(givenMs);
  await namespace.kubectl('delete', 'memorycluster', 'shop-again');
  const spec = specOf(blockOf('docs/how-to/restore.md', 'expiry: shift'));
  await namespace.apply(memoryCluster('shifted', spec));
  expect(await expiryIn('shifted')).toBeGreaterThan(givenMs);
  await namespace.kubectl('delete', 'memorycluster', 'shifted');
});

test("operations: replace a member's volume manually", async () => {
  const line = blockOf('docs/how-to/scale.md', 'delete pod shop-0001-002-0$');
  await expectReplaced(['shop-0001-002'], () => terminal.paste(line));
});

test('operations: recover a shard that lost its majority from the surviving member', async () => {
  const lose = blockOf('docs/how-to/troubleshoot.md', 'shop-0001-002-0 --force');
  const read = blockOf('docs/how-to/recover-from-quorum-loss.md', 'QuorumHealthy');
  const recover = blockOf('docs/how-to/recover-from-quorum-loss.md', 'unsafe-recover');
  await expectReplaced(['shop-0001-002', 'shop-0001-l01'], async () => {
    // A deleted member votes for a few more seconds, which is enough for the operator to replace the other one.
    await setPaused(true);
    const claim = await namespace.kubectl(
      'get',
      'pod',
      'shop-0001-002-0',
      '-o',
      'jsonpath={.spec.volumes[*].persistentVolumeClaim.claimName}',
    );
    await Promise.all([
      terminal.paste(withReal(lose, { 'shop-0001-002-1': claim.trim() })),
      terminal.paste(lose.replaceAll('-002-', '-l01-')),
    ]);
    const entry = await eventually('the message has the recovery command', 120_000, async () => {
      const message = await terminal.paste(read);
      return /unsafe-recover=0001\/shop-0001-001:(\d+)@1/.exec(message)?.[1];
    });
    await setPaused(false);
    await terminal.paste(withReal(recover, { 1234: entry }));
  });
  const { commands } = (await namespace.cluster('shop')).status;
  expect(commands).toContainEqual(
    expect.objectContaining({ name: 'unsafe-recover', result: 'Done' }),
  );
});

test('operations: with encryption at rest, new writes are not readable on disk', async () => {
  const isReadable = async (value: string): Promise<boolean> => {
    expect(await ask('shop', `set card ${value}`)).toBe('OK\n');
    const [{ primary }] = (await namespace.cluster('shop')).status.shards;
    const search = `grep -rls ${value} /data | wc -l`;
    return Number(await namespace.kubectl('exec', `${primary}-0`, '--', 'sh', '-c', search)) > 0;
  };
  expect(await isReadable('written-before')).toBe(true);
  await terminal.paste(blockOf('docs/how-to/tls-and-encryption.md', 'openssl rand'));
  const encrypted = specOf(blockOf('docs/how-to/tls-and-encryption.md', 'secretName: disk-key'));
  await change(namespace, 'shop', encrypted);
  expect(await isReadable('written-after')).toBe(false);
});

test('connecting: standalone mode accepts keys of different slots in one command', async () => {
  const other = await Namespace.create('e2e-pages-plain');
  onTestFinished(() => other.drop());
  const manifest = blockOf('docs/how-to/connect.md', 'clusterMode: false');
  await terminal.paste(`kubectl apply -n ${other.name} -f -`, manifest);
  await other.ready('shop');
  expect(await ask(`shop -n ${other.name}`, 'mset a 1 b 2')).toBe('OK\n');
});

/** Defines a schemaless CRD for a Prometheus operator kind, unless it is already installed. */
async function defineMonitoringKind(kind: string): Promise<void> {
  const group = 'monitoring.coreos.com';
  const plural = `${kind.toLowerCase()}s`;
  const name = `${plural}.${group}`;
  if ((await kubectl(['get', 'crd', name, '--ignore-not-found'])) !== '') return;
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  await namespace.apply({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name, labels: { 'holdfast.dev/e2e': '' } },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  });
  await eventually(`${name} is served`, 60_000, () => kubectl(['get', name]));
}

test('monitoring: the chart installs rules, dashboards, and monitors whose selectors match', async () => {
  for (const kind of MONITORING_KINDS) await defineMonitoringKind(kind);
  await administrator.paste(
    'cat > monitoring.yaml',
    blockOf('docs/how-to/monitor.md', 'podMonitor'),
  );
  await administrator.paste(blockOf('docs/how-to/monitor.md', 'helm upgrade'));
  const get = (what: string): Promise<string> => administrator.paste(`kubectl get ${what}`);
  const selectorOf = async (kind: string, suffix = ''): Promise<string> => {
    const names = (await get(`${kind} -o name`)).trim().split('\n');
    const name = names.find((one) => one.endsWith(suffix));
    const labels = await get(`${name} -o 'jsonpath={.spec.selector.matchLabels}'`);
    return Object.entries(JSON.parse(labels) as object)
      .map((pair) => pair.join('='))
      .join();
  };
  const members = `${await selectorOf('podmonitors', '-members')},holdfast.dev/cluster=shop`;
  expect(await namespace.list('pod', members)).toHaveLength(3);
  expect(await get(`services -l ${await selectorOf('servicemonitors')}`)).toContain('-metrics');
  expect(await get('prometheusrules -o yaml')).toContain('alert: HoldfastOperatorDown');
  const dashboards = await get('configmaps -l grafana_dashboard=1 -o name');
  expect(dashboards.trim().split('\n')).toHaveLength(3);
});

test('upgrading: after helm upgrade, the operator and the cluster move to the new image', async () => {
  const next = `${holdfastImage()}-next`;
  const folder = join(administrator.folder, 'next');
  mkdirSync(folder);
  writeFileSync(join(folder, 'Dockerfile'), `FROM ${holdfastImage()}\n`);
  await driver().buildAndLoadImage(next, folder);
  const upgrade = blockOf('docs/how-to/upgrade.md', 'helm upgrade');
  await administrator.paste(withReal(upgrade, { '0.3.0': `${TAG}-next` }));
  const images = 'jsonpath={.items[*].spec.containers[0].image}';
  const patience = { timeout: 240_000, interval: 1000 };
  const operators = `kubectl get pods -l app.kubernetes.io/name=holdfast-operator -o '${images}'`;
  await expect.poll(() => administrator.paste(operators), patience).toBe(`${next} ${next}`);
  await terminal.paste('kubectl holdfast apply-now shop --yes');
  const members = `kubectl get pods -l holdfast.dev/cluster=shop,holdfast.dev/member -o '${images}'`;
  await expect.poll(() => terminal.paste(members), patience).toBe(`${next} ${next} ${next}`);
  await namespace.settled('shop');
  expect(await ask('shop', 'get greeting')).toBe('hello\n');
  // The upgrade keeps the earlier values.
  expect(await administrator.paste('kubectl get podmonitors')).toContain('-members');
});
