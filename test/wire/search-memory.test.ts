/** The smallest data member, full and under its real memory limit, serves large searches and JSON commands. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { tryCgroups } from './memory-cgroups.ts';
import { encodeAll, RawClient, type Word } from './raw-client.ts';

const MIB = 1024 * 1024;
const PRIMARY = 'small-0001-001';
const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: small}
spec: {numReplicasPerShard: 0, aclName: open-access, tlsEnabled: false, resources: {limits: {memory: 320Mi}}}
`;
const cgroups = tryCgroups();

function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}

async function start(): Promise<LocalCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-search-memory-'));
  for (const name of ['001', 'l01', 'l02']) cgroups?.add(`small-0001-${name}`, 320 * MIB);
  vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} ${cgroups?.nodeOptions}`);
  const [definition] = defineClusters(parseManifests('test', MANIFEST));
  const nodeOptions = {
    electionTimeoutMs: 1500,
    diskStallMs: 30_000,
    maxStallMs: 30_000,
    peerSilenceMs: 40_000,
  };
  const cluster = new LocalCluster({ definition, directory, basePort: 0, nodeOptions });
  onTestFinished(async () => {
    await cluster.stop();
    vi.unstubAllEnvs();
    cgroups?.remove();
    rmSync(directory, { recursive: true, force: true });
  });
  await cluster.start();
  return cluster;
}

test.skipIf(cgroups === null)(
  'a full member survives many large queries and JSON writes',
  async () => {
    const cluster = await start();
    const send = async (...commands: Word[][]): Promise<string> => {
      const client = await RawClient.open(cluster.endpoints[0].port, null);
      const { head } = await client.exchange([Buffer.concat(commands.map(encodeAll))]);
      client.socket.destroy();
      return head;
    };
    const setDocument = ['JSON.SET', 'j', '$', `{${times(300_000, (i) => `"k${i}":1`).join()}}`];
    await send('FT.CREATE i PREFIX 1 h: SCHEMA t TEXT n NUMERIC'.split(' '), setDocument);
    await send(
      ...times(15_000, (i) => ['HSET', `h:${i}`, 't', `w${i}`, 'n', i, 'b', 'x'.repeat(2000)]),
    );
    expect(await send(['INFO', 'memory'])).toMatch(/used_memory_human:4\d\./);

    const queries = [
      'FT.SEARCH i * SORTBY n LIMIT 14000 1',
      'FT.AGGREGATE i * GROUPBY 1 @n REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 1',
      `FT.SEARCH i ${times(3000, (i) => `w1${i}*`).join('|')}`,
    ];
    for (const query of queries) {
      const replies = times(64, () => send(`${query} TIMEOUT 1500`.split(' ')));
      await Promise.race(replies);
      expect(await send(setDocument)).toBe('+OK');
      for (const reply of await Promise.all(replies))
        expect(reply).toMatch(/^\*|Timeout|too large/);
    }
    expect(cluster.restartsOf(PRIMARY)).toBe(0);
    console.log(
      `peak resident memory: ${Math.round((cgroups?.takePeakBytes(PRIMARY) ?? 0) / MIB)} MiB`,
    );
  },
  120_000,
);
