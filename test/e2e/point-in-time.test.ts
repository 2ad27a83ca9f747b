/**
 * Archives a cluster to a bucket, flushes it and deletes its namespace. The data is then recovered from the bucket
 * alone, with the code blocks of the manual. The first namespace denies all traffic by default.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Snapshot } from '#api/kinds.ts';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf, withReal } from '../docs/excerpts.ts';
import { bucketKeys, NO_BUCKET, startBucket } from './bucket.ts';
import { API, DEFAULT_DENY, memoryCluster, Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';
import { IS_FULL } from './size.ts';

const NAMESPACE = 'e2e-point-in-time';
const KEYS = 1000;
const FILL = `for i = 2, ${KEYS} do redis.call("set", "{greeting}" .. i, i) end`;
const ARCHIVER = 'holdfast.dev/archiver=shop';

let namespace: Namespace;
/** The namespace of the S3 server. */
let storage: Namespace;
let terminal: Terminal;
let s3: object;

async function redis(command: string): Promise<string> {
  return (await terminal.paste(`kubectl holdfast connect shop -- ${command}`)).trim();
}

function patch(spec: object): Promise<string> {
  return namespace.kubectl(
    'patch',
    'memorycluster/shop',
    '--type=merge',
    '-p',
    JSON.stringify({ spec }),
  );
}

function archiving(): Promise<number> {
  return namespace.waitFor('memorycluster', 'shop', { type: 'ArchiveHealthy', status: 'True' });
}

function gone(kinds: string, selector: string): Promise<boolean> {
  return eventually(`no ${kinds} ${selector} remains`, 60_000, async () =>
    (await namespace.list(kinds, selector)).length === 0 ? true : undefined,
  );
}

describe.skipIf(NO_BUCKET !== null)('with the S3 server versitygw on PATH', () => {
  beforeAll(async () => {
    [namespace, storage] = await Promise.all(
      [NAMESPACE, `${NAMESPACE}-s3`].map((name) => Namespace.create(name)),
    );
    await namespace.apply(DEFAULT_DENY, bucketKeys(), memoryCluster('shop', {}));
    s3 = await startBucket(storage);
    terminal = await Terminal.open(namespace);
    await terminal.installPlugin();
  });

  afterAll(async () => {
    await Promise.all([namespace.drop(), storage.drop(), terminal.close()]);
  });

  test('switching archiving on opens a restorable window', async () => {
    await patch({ backups: { s3 }, pointInTimeRecovery: { intervalSeconds: 1 } });
    await terminal.paste(
      'kubectl patch memorycluster/shop --type=merge -p "$(cat)"',
      blockOf('docs/how-to/point-in-time-recovery.md', 'retentionDays'),
    );
    await archiving();
    expect((await namespace.cluster('shop')).status.pointInTimeRecovery).toHaveProperty(
      'earliestTime',
    );
    expect(
      await redis(`eval '${FILL} return redis.call("set", KEYS[1], "hello")' 1 greeting`),
    ).toBe('OK');
  });

  test.runIf(IS_FULL)(
    'the archive has no gap after a CA rotation, resharding and a suspension',
    async () => {
      const [{ metadata }] = await namespace.list('pod', ARCHIVER);
      await terminal.paste('kubectl holdfast rotate-ca shop peer --yes');
      for (const numShards of [2, 1]) {
        await patch({ numShards });
        await namespace.settled('shop');
      }
      expect(await namespace.list('pod', ARCHIVER)).toMatchObject([
        { metadata: { uid: metadata.uid } },
      ]);
      await patch({ suspend: true });
      await gone('pod', 'app.kubernetes.io/managed-by');
      await patch({ suspend: false });
      await namespace.settled('shop');
      await archiving();
      expect((await namespace.cluster('shop')).status.pointInTimeRecovery?.gaps).toEqual([]);
      expect(await namespace.eventReasons('MemoryCluster', 'shop')).not.toContain(
        'ArchiveIncomplete',
      );
    },
  );

  test.runIf(IS_FULL)(
    'a time before the window is refused before any member is created',
    async () => {
      await namespace.apply(
        memoryCluster('early', {
          restoreFrom: { clusterName: 'shop', time: '2020-01-01T00:00:00Z' },
        }),
      );
      await namespace.waitFor('memorycluster', 'early', {
        type: 'Stalled',
        status: 'True',
        reason: 'RestoreFailed',
      });
      const { earliestTime } = (await namespace.cluster('shop')).status.pointInTimeRecovery ?? {};
      expect(JSON.stringify((await namespace.cluster('early')).status.conditions)).toContain(
        earliestTime,
      );
      expect(await namespace.list('statefulset,pvc', 'holdfast.dev/cluster=early')).toEqual([]);
      await namespace.kubectl('delete', 'memorycluster/early');
    },
  );

  test('history finds a flush, and a Snapshot has the keys before it', async () => {
    expect(await redis('flushall')).toBe('OK');
    await namespace.apply({
      apiVersion: API,
      kind: 'Snapshot',
      metadata: { name: 'past' },
      spec: { clusterName: 'shop', beforeFlush: true },
    });
    // The job replays the archive, and shares the CPUs with the other parallel test files.
    await namespace.waitFor('snapshot', 'past', { type: 'Ready', status: 'True' }, 300_000);
    expect((await namespace.get<Snapshot>('snapshot', 'past')).status?.keys).toBe(KEYS);
    const history = await terminal.paste(
      blockOf('docs/how-to/point-in-time-recovery.md', 'holdfast history'),
    );
    expect(history).toMatch(/0001 +\d+ +flush[^]*0001 +\d+ +change/);
    await gone('job', '');
  });

  test('after the namespace is deleted, the bucket alone restores the keys', async () => {
    // The archive ends after the flush.
    const { status } = await namespace.get<Snapshot>('snapshot', 'past');
    // `create` first deletes the namespace and waits until it is gone.
    namespace = await Namespace.create(NAMESPACE);
    await namespace.apply(bucketKeys());
    const manifest = withReal(blockOf('docs/how-to/point-in-time-recovery.md', 'time: latest'), {
      'time: latest': `time: '${status?.recoveryPoint?.time}'`,
      '{bucket: backups, prefix: production, secretName: bucket-keys}': JSON.stringify(s3),
    });
    await terminal.paste('kubectl apply -f -', manifest);
    console.log(`e2e: restored from the archive in ${await namespace.ready('shop')} ms`);
    expect(await redis('get greeting')).toBe('hello');
    expect(await redis('dbsize')).toBe(String(KEYS));
    await eventually('the temporary backup is removed', 60_000, async () => {
      const { restore } = (await namespace.cluster('shop')).status;
      return restore?.backups === undefined ? restore?.recoveryPoint : undefined;
    });
    await gone('job', 'app.kubernetes.io/managed-by');
    expect(await namespace.warnings()).toEqual([]);
  });

  test.runIf(IS_FULL)(
    'the restored cluster is archived, and its deletion waits for the last write',
    async () => {
      await patch({
        restoreFrom: null,
        backups: { s3 },
        pointInTimeRecovery: { retentionDays: 1, intervalSeconds: 10 },
      });
      await archiving();
      const { clusterId } = (await namespace.cluster('shop')).status;
      expect(await redis('set greeting goodbye')).toBe('OK');
      await namespace.kubectl('delete', 'memorycluster/shop');
      const restoreFrom = { clusterName: 'shop', clusterId, time: 'latest', backups: { s3 } };
      await namespace.apply(memoryCluster('last', { restoreFrom }));
      await namespace.ready('last');
      expect(await terminal.paste('kubectl holdfast connect last -- get greeting')).toContain(
        'goodbye',
      );
    },
  );
});
