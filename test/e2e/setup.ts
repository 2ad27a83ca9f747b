/**
 * Global setup of the e2e tests: builds and loads the images, and installs the chart in its own namespace. The teardown
 * uninstalls the chart unless `E2E_KEEP` is set. The chart's CRDs remain, as they do for users.
 */
import { join } from 'node:path';
import { buildBucketImage } from './bucket.ts';
import { buildImages } from './build-images.ts';
import { driver } from './choose-driver.ts';
import { unprotect } from './cluster.ts';
import type { Driver } from './driver.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { useOwnKubeconfig } from './kubeconfig.ts';
import { kubectl, run } from './shell.ts';

export const RELEASE = 'holdfast';
export const SYSTEM_NAMESPACE = 'holdfast-system';

export async function setup(): Promise<() => Promise<void>> {
  // Every test file and every call of the CLI would otherwise compile the sources again.
  process.env['NODE_COMPILE_CACHE'] ??= join(PROJECT_FOLDER, 'node_modules/.cache/compiled');
  const cluster = driver();
  await useOwnKubeconfig(cluster);
  const image = holdfastImage();
  console.log(`e2e: on ${cluster.name} with ${image}`);
  await cluster.heal();
  await restartFailedNodes(cluster);
  await buildImages(cluster);
  await refuseOtherOperators();
  // Install the operator first, because it removes the finalizers of objects that earlier runs left.
  await Promise.all([install(image), buildBucketImage()]);
  await dropNamespaces();
  return async () => {
    if (process.env['E2E_KEEP'] !== undefined) return;
    await dropNamespaces();
    await run('helm', ['uninstall', RELEASE, '--namespace', SYSTEM_NAMESPACE, '--wait']);
  };
}

/** Installs or upgrades the release. */
export async function install(
  image: string,
  chart = join(PROJECT_FOLDER, 'charts', 'holdfast'),
  moreArguments: readonly string[] = [],
): Promise<void> {
  const colon = image.lastIndexOf(':');
  const startedMs = performance.now();
  const values = [
    `image.repository=${image.slice(0, colon)}`,
    `image.tag=${image.slice(colon + 1)}`,
    'logLevel=debug',
    // This affects only the test that deletes a Node. Nodes that are only powered off remain in Kubernetes.
    'goneNodeSeconds=5',
  ];
  const where = [
    '--namespace',
    SYSTEM_NAMESPACE,
    '--create-namespace',
    '--wait',
    '--timeout',
    '5m',
  ];
  const set = [...values.flatMap((value) => ['--set', value]), ...moreArguments];
  await run('helm', ['upgrade', '--install', '--take-ownership', RELEASE, chart, ...where, ...set]);
  console.log(`e2e: helm install took ${Math.round(performance.now() - startedMs)} ms`);
}

/** Restarts the nodes that an interrupted run left frozen or powered off. */
async function restartFailedNodes(cluster: Driver): Promise<void> {
  const ready = '{.status.conditions[?(@.type=="Ready")].status}';
  const path = `jsonpath={range .items[*]}{.metadata.name} ${ready}{"\\n"}{end}`;
  const nodes = await kubectl(['get', 'nodes', '-o', path]);
  for (const [, node] of nodes.matchAll(/^(\S+) Unknown$/gm)) {
    // Stopping fails if the node is already off.
    await cluster.stopNode(node).catch(() => undefined);
    await cluster.startNode(node);
  }
}

/** Throws if another operator is installed, because two operators would conflict over the same objects. */
async function refuseOtherOperators(): Promise<void> {
  const selector = 'app.kubernetes.io/name=holdfast-operator';
  const path = 'jsonpath={range .items[*]}{.metadata.namespace}{"\\n"}{end}';
  const found = await kubectl(['get', 'deployments', '-A', '-l', selector, '-o', path]);
  const others = found.split('\n').filter((name) => name !== '' && name !== SYSTEM_NAMESPACE);
  if (others.length > 0) {
    throw new Error(`another operator is installed in ${others.join(', ')}: remove it first`);
  }
}

/** Deletes all test namespaces, including those of earlier runs. */
export async function dropNamespaces(): Promise<void> {
  const path = 'jsonpath={.items[*].metadata.name}';
  const names = await kubectl(['get', 'namespaces', '-l', 'holdfast.dev/e2e', '-o', path]);
  for (const name of names.match(/\S+/g) ?? []) await unprotect(name);
  const words = ['delete', 'namespaces', '-l', 'holdfast.dev/e2e', '--ignore-not-found', '--wait'];
  await kubectl(words, { timeoutMs: 600_000 });
}
