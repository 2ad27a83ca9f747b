/**
 * Tests recovery after two of three disks are permanently lost. An administrator forces the shard to continue with the
 * survivor, which has every acknowledged write that reached it. A lost disk that returns later is refused.
 */
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { type ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { requestRecovery } from '#local/recovery.ts';

const WRITES = 500;
const SHOP = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {tlsEnabled: false}
`;

const TIMEOUT_MS = 120_000;

test('a shard recovers with its one remaining disk, and refuses a lost disk that returns', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-recovery-'));
  const [definition] = defineClusters(parseManifests('test', SHOP));
  const events: ClusterEvent[] = [];
  const onEvent = (event: ClusterEvent): void => void events.push(event);
  const shop = new LocalCluster({ definition, directory, basePort: 0, onEvent });
  const messages = (): string[] =>
    events.flatMap((event) => (event.type === 'recovery' ? [event.message] : []));
  const dataOf = (name: string): string => join(directory, 'shop', name, 'data');
  let client: Cluster | null = null;
  try {
    await shop.start();
    client = new Cluster(shop.endpoints, { clusterRetryStrategy: () => 50 });
    client.on('error', () => {});
    for (let i = 0; i < WRITES; i++) expect(await client.set(`key:${i}`, i)).toBe('OK');
    const primary = (await shop.primaryOf('0001')) ?? '';
    const survivor = primary === 'shop-0001-001' ? 'shop-0001-002' : 'shop-0001-001';
    const { commitIndex } = await shop.statusOf(primary);
    // The survivor may not have received every committed entry yet.
    await eventually(
      'the replicated writes',
      TIMEOUT_MS,
      async () => (await shop.statusOf(survivor)).lastIndex >= commitIndex || undefined,
    );
    const former = await shop.statusOf(primary);
    // One disk is lost. The other returns later.
    const kept = join(directory, 'kept');
    renameSync(dataOf(primary), kept);
    rmSync(dataOf('shop-0001-l01'), { recursive: true, force: true });
    const advice = await eventually('the advice', TIMEOUT_MS, () =>
      messages().find((text) => text.includes('recover shop')),
    );
    expect(advice).toContain('of 3 voters there is only');
    const [, wrong, argument] = /recover shop ((0001\/[^:]+:)\d+)/.exec(advice) ?? [];
    expect(wrong).toContain(survivor);

    expect(requestRecovery(directory, 'shop', `${argument}1`)).toBe(true);
    await eventually('the refusal', TIMEOUT_MS, () =>
      messages().find((text) => text.includes('is refused')),
    );
    expect(await shop.primaryOf('0001')).toBeNull();

    expect(requestRecovery(directory, 'shop', wrong)).toBe(true);
    await shop.ready();
    for (let i = 0; i < WRITES; i++) expect(await client.get(`key:${i}`)).toBe(String(i));
    expect(await client.set('after', 'all')).toBe('OK');
    // With only two voters, losing one more disk would lose the majority again.
    const hasAllVoters = async (): Promise<true | undefined> => {
      const { voters } = await shop.statusOf((await shop.primaryOf('0001')) ?? '');
      return voters.length === 3 || undefined;
    };
    await eventually('three voters', TIMEOUT_MS, hasAllVoters);

    renameSync(dataOf(primary), join(directory, 'newer'));
    renameSync(kept, dataOf(primary));
    shop.kill(primary, 'SIGKILL');
    const back = await eventually('the returned member', TIMEOUT_MS, async () => {
      const status = await shop.statusOf(primary);
      return status.ready ? status : undefined;
    });
    expect(back.memberId).not.toBe(former.memberId);
    await shop.ready();
    await eventually('three voters', TIMEOUT_MS, hasAllVoters);
    const now = await shop.statusOf((await shop.primaryOf('0001')) ?? '');
    expect(now.voters).toHaveLength(3);
    expect(now.voters).not.toContain(former.memberId);
    expect(await client.get('after')).toBe('all');
    expect(await client.get(`key:${WRITES - 1}`)).toBe(String(WRITES - 1));
  } finally {
    client?.disconnect();
    await shop.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}, 180_000);
