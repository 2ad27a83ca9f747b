/** Replaces the Helm release with the install.yaml of a release, and creates a cluster with that operator. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { renderInstallFile } from '../../tools/release/manifests.ts';
import { helm, memoryCluster, Namespace } from './cluster.ts';
import { holdfastImage } from './images.ts';
import { install, RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';

const image = holdfastImage();
const colon = image.lastIndexOf(':');
const file = renderInstallFile(image.slice(0, colon), image.slice(colon + 1));

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-install-file');
  await helm('uninstall', RELEASE, '--namespace', SYSTEM_NAMESPACE, '--wait');
});

afterAll(async () => {
  const kept = ['Namespace', 'CustomResourceDefinition'];
  const items = parseAllDocuments(file)
    .flatMap((document) => (document.toJS() as { kind: string } | null) ?? [])
    .filter(({ kind }) => !kept.includes(kind));
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await kubectl(['delete', '--ignore-not-found', '--cascade=foreground', '-f', '-'], { input });
  await install(image);
  await namespace.drop();
});

test('install.yaml starts the operator and no Job, and its cluster accepts an unquoted number', async () => {
  await kubectl(['apply', '-f', '-'], { input: file });
  await kubectl(['-n', SYSTEM_NAMESPACE, 'rollout', 'status', `deployment/${RELEASE}`]);
  expect(await kubectl(['-n', SYSTEM_NAMESPACE, 'get', 'jobs', '-o', 'name'])).toBe('');

  const parameters = { 'slowlog-max-len': 64 };
  await namespace.apply(memoryCluster('shop', { numReplicasPerShard: 0, parameters }));
  await namespace.ready('shop');
  await namespace.settled('shop');
  const cli = [
    'exec',
    'shop-0001-001-0',
    '--',
    'redis-cli',
    '--tls',
    '--cacert',
    '/tls/client/ca.crt',
  ];
  expect(await namespace.kubectl(...cli, 'set', 'k', 'v')).toBe('OK\n');
  expect(await namespace.kubectl(...cli, 'config', 'get', 'slowlog-max-len')).toBe(
    'slowlog-max-len\n64\n',
  );
});
