/**
 * Tests the data of the releases with JSON documents, search indexes and a log archive. One local cluster wrote the
 * names that end in 1, a backup, and then the names that end in 2, and was killed. Its folder lacks the certificates,
 * which local mode issues again.
 *
 * The cluster of bd40529 also has the content of level 7, and data tiering. It wrote and deleted large strings, and had
 * six cold values when it was killed. Its tier file, which a member rebuilds at each start, is cut to 16 KiB.
 *
 * The cluster of 18a279c4 has a change capture instead of data tiering. A consumer has read the events of the first
 * round without acknowledging them.
 */
import { globSync } from 'node:fs';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Access } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { temporaryFolder, unpack } from './unpack.ts';

const SLOW = { timeout: 180_000 };
const EXPIRY_MS = 4_102_444_800_000;
const RELEASES = [
  {
    commit: 'a8f46a7',
    level: 6,
    keysPerRound: 8,
    clusterId: 'c638711a-6048-4f05-9162-f5678107528d',
  },
  {
    commit: 'bd40529',
    level: 7,
    keysPerRound: 12,
    clusterId: '5bfcd503-087d-48c7-b25e-ff8cdf7e0c07',
  },
  {
    commit: '18a279c4',
    level: 8,
    keysPerRound: 12,
    clusterId: '1ae19a9f-dd28-412c-b46b-3bd8ab203596',
  },
];

type Release = (typeof RELEASES)[number];

const CAPTURE = '__changes__:strings:0';
/** The fields with which the cluster of a level ran. */
const FIELDS: Partial<Record<number, string>> = {
  7: 'dataTiering: {capacity: 1Gi}',
  8: 'changeCaptures: [{name: strings, prefixes: [string], groups: [audit]}]',
};

const manifestOf = (fields: string): string => `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: old}
spec:
  numReplicasPerShard: 0
  tlsEnabled: false
  engineVersion: '7.3'
  storage: {encryption: {secretName: disk-key}}
  ${fields}
---
apiVersion: v1
kind: Secret
metadata: {name: disk-key}
stringData: {key: k1 ${'07'.repeat(32)}}
`;

async function start(
  options: Pick<LocalClusterOptions, 'directory' | 'bringContent'>,
  fields = '',
) {
  const [definition] = defineClusters(parseManifests('test', manifestOf(fields)));
  const cluster = new LocalCluster({ definition, basePort: 0, ...options });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const [{ host, port }] = cluster.endpoints;
  const redis = new Redis({ host, port, protocol: 2 });
  onTestFinished(() => redis.disconnect());
  return redis;
}

function restore(access: Access, manifest: string): Promise<Redis> {
  const target = { clusterMode: true, maxmemoryBytes: 1 << 26, expiry: 'keep' } as const;
  const task = { ...access, ...target, task: 'restore', manifest, nowMs: Date.now() } as const;
  return start({
    directory: temporaryFolder(),
    bringContent: (cluster) => run({ ...task, cluster }, () => undefined),
  });
}

async function expectLevel7(redis: Redis, n: number): Promise<void> {
  const items = Array.from({ length: 200 }, (_, i) => i);
  expect(await redis.call('BF.MEXISTS', `bloom${n}`, ...items, 'absent')).toEqual([
    ...items.map(() => 1),
    0,
  ]);
  expect(await redis.zrange(`range${n}`, '0', '-1')).toEqual(['0', '199']);
  expect(await redis.get(`cold${n}`)).toBe(`${n}`.repeat(2000));
  expect(await redis.call('FT.DICTDUMP', `words${n}`)).toEqual(['holdfast']);
  for (const [index, query, key] of [
    [`index${n}`, 'pomme', `doc${n}:a`],
    [`places${n}`, '@at:[13.4 52.5 1 km]', `place${n}`],
  ]) {
    await expect.poll(() => redis.call('FT.SEARCH', index, query, 'NOCONTENT')).toEqual([1, key]);
  }
}

async function expectEvents(redis: Redis, rounds: readonly number[]): Promise<void> {
  const events = (await redis.xrange(CAPTURE, '-', '+')).filter(
    ([, fields]) => fields[1] === 'set',
  );
  expect(events.map(([, fields]) => fields[3])).toEqual(rounds.map((n) => `string${n}`));
  expect((await redis.xpending(CAPTURE, 'audit')).at(-1)).toEqual([['worker', '2']]);
}

async function expectRounds(release: Release, redis: Redis, ...rounds: number[]): Promise<void> {
  const ofCapture = await redis.keys('__changes__:*');
  expect((await redis.dbsize()) - ofCapture.length).toBe(rounds.length * release.keysPerRound);
  if (release.level >= 8) await expectEvents(redis, rounds);
  for (const n of rounds) {
    if (release.level >= 7) await expectLevel7(redis, n);
    expect(await redis.get(`string${n}`)).toBe(`value${n}`);
    expect(await redis.pexpiretime(`string${n}`)).toBe(EXPIRY_MS);
    expect(await redis.hgetall(`hash${n}`)).toEqual({ f: 'v', g: 'w' });
    expect(await redis.call('HPEXPIRETIME', `hash${n}`, 'FIELDS', 1, 'f')).toEqual([EXPIRY_MS]);
    expect(await redis.lrange(`list${n}`, 0, -1)).toEqual(['a', 'b', 'c']);
    expect(await redis.smembers(`set${n}`)).toEqual(['x']);
    expect(await redis.zscore(`sorted${n}`, 'high')).toBe('2.5');
    expect(await redis.xpending(`stream${n}`, 'group')).toEqual([
      1,
      '1-1',
      '1-1',
      [['reader', '1']],
    ]);
    expect(await redis.fcall(`answer${n}`, 0)).toBe(42);
    expect(await redis.call('JSON.GET', `doc${n}:a`)).toBe(
      '{"title":"red apple","color":"red","price":1,"v":[0,0],"tags":["ripe"]}',
    );
    const vector = ['PARAMS', 2, 'v', Buffer.from(Float32Array.of(4, 4).buffer), 'DIALECT', 2];
    for (const query of ['pears', '@color:{green}', '@price:[3.5 3.5]', '*=>[KNN 1 @v $v]']) {
      const search = () => redis.call('FT.SEARCH', `index${n}`, query, 'NOCONTENT', ...vector);
      // A member builds its indexes after it has loaded the keys.
      await expect.poll(search).toEqual([1, `doc${n}:b`]);
    }
  }
}

describe.each(RELEASES)('$commit', (release) => {
  test(
    'the encrypted data folder opens with its documents, indexes and stored scripts',
    SLOW,
    async () => {
      const redis = await start(
        { directory: unpack(`${release.commit}-encrypted`) },
        FIELDS[release.level],
      );
      await expectRounds(release, redis, 1, 2);
      expect(await redis.evalsha('e0e1f9fabfc9d4800c877a703b823ac0578ff8db', 0)).toBe(1);
      expect(await redis.evalsha('7f923f79fe76194c868d7e1d0820de36700eb649', 0)).toBe(2);
      expect(await redis.set('new', 'by this program')).toBe('OK');
    },
  );

  test('the backup restores with its documents and its index', SLOW, async () => {
    const manifest = `old/${release.clusterId}/first.json`;
    await expectRounds(
      release,
      await restore(folderAt(unpack(`${release.commit}-backups`)), manifest),
      1,
    );
  });

  test('the log archive is found by name, and replays both rounds', SLOW, async () => {
    const folder = unpack(`${release.commit}-backups`);
    const from = folderAt(folder);
    const to = folderAt(temporaryFolder());
    // The archive may break off, and `latest` then needs a named base backup.
    const bases = globSync('old/*/base-*.json', { cwd: folder }).sort();
    const target = { time: 'latest', base: bases[0], indexes: {} } as const;
    const source = { from, cluster: 'old', clusterId: '', target };
    const report = await lastReport({
      ...to,
      ...source,
      task: 'replay',
      backup: 'past',
      memoryBytes: 0,
    });
    if (report?.type !== 'backup') throw new Error(JSON.stringify(report));
    await expectRounds(release, await restore(to, report.object), 1, 2);
  });
});
