import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { LocalCluster } from './cluster.ts';
import { defineClusters } from './definition.ts';
import { parseManifests } from './manifest/manifest.ts';
import { requestRecovery } from './recovery.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {numReplicasPerShard: 1, tlsEnabled: false}
`;

test('an advised recovery that is requested while the cluster is stopped runs at the next start', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast data-'));
  const [definition] = defineClusters(parseManifests('test', MANIFEST));
  let advice = '';
  const create = (nodeOptions = {}): LocalCluster =>
    new LocalCluster({
      definition,
      directory,
      basePort: 0,
      nodeOptions,
      onEvent: (event) => {
        if (event.type === 'waiting') advice = event.why;
      },
    });
  let cluster = create();
  onTestFinished(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const call = async (command: string, ...args: string[]): Promise<unknown> => {
    const primary = await cluster.primaryOf('0001');
    const port = cluster.members().find(({ name }) => name === primary)?.ports.client;
    const client = new Redis({ host: '127.0.0.1', port: port ?? 0 });
    return await client.call(command, ...args).finally(() => client.disconnect());
  };

  await cluster.start();
  await call('SET', 'k', 'v');
  const survivor = await cluster.primaryOf('0001');
  const lost = cluster.members().filter(({ name }) => name !== survivor);
  await cluster.stop();
  for (const { name } of lost) rmSync(join(directory, 'shop', name, 'data'), { recursive: true });

  // With this timeout, the survivor is still within its first election timeout when its status is read.
  cluster = create({ electionTimeoutMs: 60_000 });
  const starting = cluster.start().catch(() => {});
  await expect.poll(() => advice, { timeout: 50_000 }).toContain('holdfast recover');
  const [, argument, data] = /holdfast recover shop (\S+) --data ('.*?')/.exec(advice) ?? [];
  expect(data).toBe(`'${directory}'`);
  expect(await cluster.statusOf(survivor ?? '')).toMatchObject({ quorum: false });
  await cluster.stop();
  await starting;

  expect(requestRecovery(directory, 'shop', argument)).toBe(true);
  cluster = create();
  await cluster.start();
  expect(await call('GET', 'k')).toBe('v');
}, 150_000);
