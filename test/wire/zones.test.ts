/** Checks that members report their zones, and that Valkey GLIDE reads from its own. */
import { GlideClusterClient } from '@valkey/valkey-glide';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { LocalCluster, LocalMember } from '#local/cluster.ts';
import { clusterForTests } from './cluster.ts';

const READS = 100;

const zoneOf = (member: string) => `zone-${member.slice(-1)}`;

function clusterWith(fields: string): LocalCluster {
  const manifest = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {numReplicasPerShard: 2, tlsEnabled: false, ${fields}}`;
  return clusterForTests(manifest, {}, { zoneOf });
}

function open({ ports }: LocalMember): Redis {
  const client = new Redis(ports.client, '127.0.0.1', { protocol: 2 }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function replicasOf(cluster: LocalCluster): Promise<LocalMember[]> {
  const primary = await cluster.primaryOf('0001');
  return cluster.members().filter(({ name }) => name !== primary);
}

describe.each(['redis', 'valkey'])('with the engine %s', (engine) => {
  const shop = clusterWith(`engine: ${engine}`);

  test("INFO and CONFIG report the zone, and so does Valkey's HELLO", async () => {
    for (const member of shop.members()) {
      const [client, zone] = [open(member), zoneOf(member.name)];
      expect(await client.info('server')).toContain(`\r\navailability_zone:${zone}\r\n`);
      expect(await client.config('GET', 'availability-zone')).toEqual(['availability-zone', zone]);
      await expect(client.config('SET', 'availability-zone', 'x')).rejects.toThrow('spec.topology');
      const added = ((await client.call('HELLO')) as unknown[]).slice(14);
      expect(added).toEqual(engine === 'valkey' ? ['availability_zone', zone] : []);
    }
  });

  test('GLIDE sends all reads to the replica in its zone, and continues without it', async () => {
    const replicas = await replicasOf(shop);
    const glide = await GlideClusterClient.createClient({
      addresses: [...shop.endpoints],
      readFrom: 'AZAffinity',
      clientAz: zoneOf(replicas[1].name),
      requestTimeout: 10_000,
    });
    onTestFinished(() => glide.close());
    await glide.set('greeting', 'hello');
    for (let i = 0; i < READS; i++) await glide.get('greeting');
    const readsOn = async (member: LocalMember) =>
      Number(/cmdstat_get:calls=(\d+)/.exec(await open(member).info('commandstats'))?.[1] ?? 0);
    expect(await Promise.all(replicas.map(readsOn))).toEqual([0, READS]);

    onTestFinished(await shop.halt(replicas[1].name));
    await expect.poll(() => glide.get('greeting')).toBe('hello');
    for (let i = 0; i < READS; i++) expect(await glide.get('greeting')).toBe('hello');
  });
});

describe('in standalone mode', () => {
  const shop = clusterWith('clusterMode: false');

  test('a replica reports its own zone until it proxies the connection', async () => {
    const [replica] = await replicasOf(shop);
    const client = open(replica);
    expect(await client.info('server')).toContain(zoneOf(replica.name));
    await client.set('greeting', 'hello');
    expect(await client.info('server')).toContain(zoneOf((await shop.primaryOf('0001')) ?? ''));
  });
});
