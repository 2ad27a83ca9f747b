/** Rotates both CAs under load. The clients read the CA only at their start, and one keeps opening connections. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { lineOf } from '../docs/excerpts.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { PROJECT_FOLDER } from './images.ts';
import { type Load, underLoad } from './load.ts';
import { withNewConnections } from './new-connections.ts';
import { run } from './shell.ts';

let namespace: Namespace;
let load: Load;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-ca-rotation');
  await namespace.apply(memoryCluster('shop', { numShards: 1, tls: { caOverlapSeconds: 0 } }));
  await namespace.ready('shop');
  const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
  await namespace.settled('shop');
  load = { namespace, pod, settings: { HOST: 'shop' } };
});

afterAll(() => namespace.drop());

/** Returns the distinct values of `ca.crt` in the cluster's Secrets and in its ConfigMap. */
async function trustedCas(): Promise<ReadonlySet<string>> {
  type Data = { readonly kind: string; readonly data?: Readonly<Record<string, string>> };
  const objects = await namespace.list<Data>('secrets,configmaps', 'holdfast.dev/cluster=shop');
  return new Set(
    objects.flatMap(({ kind, data }) => {
      const ca = data?.['ca.crt'];
      return ca === undefined ? [] : [kind === 'Secret' ? atob(ca) : ca];
    }),
  );
}

async function pods(): Promise<readonly unknown[]> {
  const members = await namespace.list('pods', 'holdfast.dev/cluster=shop');
  return members.map(({ metadata, status }) => [metadata.uid, status?.['containerStatuses']]);
}

test('both CAs are replaced without a failed command or a restart', async () => {
  const [old, podsBefore] = [await trustedCas(), await pods()];
  expect(old.size).toBe(2);
  const results = await underLoad(load, 'ca-rotation', async () => {
    const errors = await withNewConnections(load, 'once', async () => {
      const startedMs = performance.now();
      const line = lineOf('docs/how-to/tls-and-encryption.md', 'holdfast rotate-ca');
      const words = [...line.trim().split(' ').slice(2), '--yes', '-n', namespace.name];
      expect(await run(join(PROJECT_FOLDER, 'bin/holdfast'), words)).toContain('is complete');
      console.log(
        `e2e: both CAs are rotated after ${Math.round(performance.now() - startedMs)} ms`,
      );
    });
    expect(errors).toEqual([]);
  });
  for (const result of results) expect(result).toMatchObject({ violations: [], unknown: 0 });
  const now = await trustedCas();
  expect(now.size).toBe(2);
  for (const bundle of now) {
    expect(bundle.match(/BEGIN CERTIFICATE/g)).toHaveLength(1);
    expect(old).not.toContain(bundle);
  }
  expect(await pods()).toEqual(podsBefore);
});

test('after the rotation, a replica takes over and the former primary rejoins', async () => {
  const cli = (...words: string[]): Promise<string> =>
    load.pod.exec(['redis-cli', '-c', '-h', 'shop', '--tls', '--cacert', '/ca/ca.crt', ...words]);
  expect(await cli('SET', 'kept', 'yes')).toContain('OK');
  const [{ primary = '' }] = (await namespace.cluster('shop')).status.shards;
  await namespace.kubectl('delete', 'pod', `${primary}-0`);
  await eventually('another member is the primary', 60_000, async () => {
    const [shard] = (await namespace.cluster('shop')).status.shards;
    return shard.primary === primary ? undefined : true;
  });
  await namespace.settled('shop');
  await eventually('the key is read', 30_000, async () =>
    (await cli('GET', 'kept')).trim() === 'yes' ? true : undefined,
  );
});
