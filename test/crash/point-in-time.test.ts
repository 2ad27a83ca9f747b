/**
 * Tests point-in-time recovery with real members, archivers and S3: every restored time equals the recorded history,
 * and damaged or forked archives never produce wrong data.
 */
import { randomUUID } from 'node:crypto';
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { slotCoverageError } from '#protocol/backup/manifest.ts';
import type { Access } from '#protocol/backup/task.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from '#backup/store/testing/s3-access.ts';
import { S3Server, VERSITY } from '#backup/store/testing/s3-server.ts';
import { Prng } from '#base/prng.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { requestRecovery } from '#local/recovery.ts';
import type { HistoryView } from '#management/model/recovery/history.ts';
import { formatTime } from '#management/model/recovery/time.ts';
import {
  ARCHIVED,
  holdfast,
  PATIENTLY,
  serveRestored,
  writeManifest,
} from './point-in-time/commands.ts';
import { loadBackup, type LoadedBackup, servedBy } from './point-in-time/datasets.ts';
import { bucketIn, ENCRYPTION_KEY, FaultRun, type Recording } from './point-in-time/faults.ts';
import { counterKey, expectStateAt, possibleCounts } from './point-in-time/model.ts';
import { connect, TIME_TO_LIVE_MS } from './point-in-time/writer.ts';

const TIMES = 20;
const TIMES_IN_MIGRATIONS = 8;
const TIMEOUT_MS = 400_000;

console.log(`seed ${SEED}`);
const random = new Prng(SEED);
const folder = mkdtempSync(join(tmpdir(), 'holdfast-point-in-time-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Replays the archive of the cluster `shop` and loads the result. Rejects with the code of a failure. */
async function restoreTo(from: Access, time: number): Promise<LoadedBackup> {
  const replayed = mkdtempSync(join(folder, 'replayed-'));
  const source = { from, cluster: 'shop', clusterId: '', target: { time, base: '', indexes: {} } };
  const task = { task: 'replay', backup: 'past', memoryBytes: 0 } as const;
  const report = await lastReport({ ...folderAt(replayed), ...source, ...task });
  if (report?.type !== 'backup') throw new Error(JSON.stringify(report));
  expect(slotCoverageError(report.manifest.parts)).toBe('');
  expect(report.manifest.startedAt).toBe(formatTime(time));
  return loadBackup(replayed, report.manifest);
}

describe.skipIf(VERSITY === undefined)(
  `after failovers, resharding and outages (seed ${SEED})`,
  { timeout: TIMEOUT_MS },
  () => {
    const encryptionKeyFile = join(folder, 'key');
    const objects = join(bucketIn(folder).folder, 'backups');
    const restored = join(folder, 'restored');
    const manifest = writeManifest(folder, 'again', {
      numReplicasPerShard: 0,
      storage: { encryption: { plaintext: true } },
    });
    const newCluster = ['shop', manifest, '--data', restored, '--key-file', encryptionKeyFile];
    let run: FaultRun;
    let recording: Recording;
    let bucket: Access;
    let fromBucket: string[];

    beforeAll(async () => {
      setAwsEnvironment({ ...TEST_KEYS, AWS_EC2_METADATA_DISABLED: 'true' });
      writeFileSync(encryptionKeyFile, ENCRYPTION_KEY);
      const s3 = await S3Server.start(bucketIn(folder));
      bucket = { store: locationAt(s3, { prefix: '' }), encryptionKeyFile };
      fromBucket = ['s3://backups', ...newCluster, '--endpoint', s3.endpoint];
      run = new FaultRun(folder, s3, random);
      recording = await run.record();
      rmSync(join(folder, 'data'), { recursive: true });
    }, TIMEOUT_MS);
    afterAll(() => run.close(), TIMEOUT_MS);

    function randomTime(isInMigration: boolean): number {
      const migrations = recording.writers.flatMap((writer) => writer.migrations);
      const { fromMs, toMs } = isInMigration
        ? migrations[random.below(migrations.length)]
        : recording.period;
      return fromMs + random.below(toMs - fromMs + 1);
    }

    /** Copies the bucket to a folder, and returns the path of a range with many writes of a random shard. */
    function rangeInCopy(copy: string): string {
      cpSync(join(objects, 'shop'), join(copy, 'shop'), { recursive: true });
      const ranges = globSync(
        `${copy}/shop/log-ranges/*/000${1 + random.below(2)}-1/*.range`,
      ).sort();
      return ranges.slice(0, -1).sort((one, other) => statSync(other).size - statSync(one).size)[0];
    }

    test('the archive has one window and no gap, up to the stop of the cluster', async () => {
      const { status, messages, writers, period } = recording;
      expect(status).toMatchObject({ windows: [{}], gaps: [] });
      expect(messages.join('\n')).toContain('restorable from');
      await expectStateAt(await restoreTo(bucket, period.toMs), writers, period.toMs);
    });

    test(`each of ${TIMES} random times equals the model`, async () => {
      const times = Array.from({ length: TIMES }, (_, at) => randomTime(at < TIMES_IN_MIGRATIONS));
      // The S3 server stores objects as files, which are faster to read.
      const files = { ...folderAt(objects), encryptionKeyFile };
      await Promise.all(
        times.map(async (timeMs) => {
          const backup = await restoreTo(files, timeMs);
          await expectStateAt(backup, recording.writers, timeMs);
          expect(possibleCounts(recording.indexes, timeMs)).toContain(backup.indexCount);
        }),
      );
    });

    test.for([
      ['missing', (path: string) => rmSync(path)],
      ['truncated', (path: string) => truncateSync(path, random.below(statSync(path).size))],
      ['altered', flipBit],
    ] as const)(
      'a range that is %s stops the restore before any member starts',
      async ([name, damage]) => {
        const copy = join(folder, name);
        damage(rangeInCopy(copy));
        const restore = holdfast('restore', copy, ...newCluster, '--at', 'latest', '--once');
        await expect(restore).rejects.toMatchObject({
          code: 1,
          stderr: expect.stringMatching(/log-ranges/),
        });
        expect(existsSync(restored)).toBe(false);
      },
    );

    test('a time outside the window is refused with the nearest time, and a dry run creates nothing', async () => {
      const earliest = formatTime(recording.status?.windows[0].fromMs ?? 0);
      const refused = holdfast('restore', ...fromBucket, '--at', '1h', '--once');
      await expect(refused).rejects.toMatchObject({
        code: 1,
        stderr: expect.stringContaining(earliest),
      });
      const plan = await holdfast('restore', ...fromBucket, '--at', earliest, '--dry-run');
      expect(plan).toMatch(/^0001 +\d+ .*\n0002 .*\n0003 /m);
      expect(existsSync(restored)).toBe(false);
    });

    test('a time in a migration is served by a cluster of one shard, and the bucket is unchanged', async () => {
      const { writers, period, indexes } = recording;
      const timeMs = randomTime(true);
      const before = readdirSync(objects, { recursive: true });
      const { port, output } = await serveRestored(...fromBucket, '--at', formatTime(timeMs));
      expect(output).toMatch(/^replaying to .*LAST INDEX.*again: starting/s);
      expect(readdirSync(objects, { recursive: true })).toEqual(before);
      expect(readdirSync(restored)).not.toContain('local.jobs');
      const client = connect(port);
      onTestFinished(() => client.disconnect());
      await vi.waitUntil(() => Date.now() > period.toMs + TIME_TO_LIVE_MS, PATIENTLY);
      await vi.waitFor(() => expectStateAt(servedBy(client), writers, timeMs), PATIENTLY);
      const names = (await client.call('FT._LIST')) as string[];
      expect(possibleCounts(indexes, timeMs)).toContain(names.length);
      for (const { tag } of writers) {
        const count = await client.get(counterKey(tag));
        const search = [
          'index-1',
          `@count:[${count} ${count}]`,
          'NOCONTENT',
          'LIMIT',
          0,
          writers.length,
        ];
        await expect
          .poll(() => client.call('FT.SEARCH', search), PATIENTLY)
          .toContain(`doc:{${tag}}`);
      }
    });
  },
);

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  bytes[random.below(bytes.length)] ^= 1 << random.below(8);
  writeFileSync(path, bytes);
}

describe('a standalone cluster that is recovered from an outdated disk', {
  timeout: TIMEOUT_MS,
}, () => {
  const SURVIVOR = 'shop-0001-001';
  const directory = join(folder, 'forked');
  const location = join(directory, 'volume.backups');
  const spec = { clusterMode: false, numReplicasPerShard: 0 };
  const dataOf = (member: string): string => clusterFiles(directory, 'shop').member(member).data;
  const messages: string[] = [];
  const times = { lost: 0, stopped: 0, recovered: 0 };
  let shop: LocalCluster;

  /** Follows the advice to recover, and resolves when the present is restorable. */
  async function start(): Promise<void> {
    const [definition] = defineClusters(
      loadManifests([writeManifest(folder, 'shop', { ...spec, ...ARCHIVED })]),
    );
    shop = new LocalCluster({
      definition,
      directory,
      basePort: 0,
      readyWithinMs: PATIENTLY.timeout,
      onEvent: (event) => {
        if (event.type === 'archive') messages.push(event.message);
        const argument = event.type === 'waiting' && /recover shop (\S+)/.exec(event.why)?.[1];
        if (argument) requestRecovery(directory, 'shop', argument);
      },
    });
    await shop.start();
    const nowMs = Date.now();
    await vi.waitUntil(
      () => shop.archiving.status?.windows.some(({ toMs }) => toMs > nowMs),
      PATIENTLY,
    );
  }

  /** Runs the commands as one transaction, and returns a time between it and the next one. */
  async function write(...commands: string[]): Promise<number> {
    const marker = randomUUID();
    // The marker makes a retry after an election safe.
    await vi.waitFor(async () => {
      const client = connect(shop.endpoints[0].port);
      const calls = [...commands, 'SELECT 0', `SET marker ${marker}`].map((line) => [
        'call',
        ...line.split(' '),
      ]);
      try {
        if ((await client.get('marker')) !== marker) await client.multi(calls).exec();
      } finally {
        client.disconnect();
      }
    }, PATIENTLY);
    const timeMs = Date.now() + 1;
    await vi.waitUntil(() => Date.now() > timeMs + 1, PATIENTLY);
    return timeMs;
  }

  beforeAll(async () => {
    await start();
    await write('RPUSH events common', 'SELECT 1', 'SET swapped 1', 'SET moved 2');
    shop.kill(SURVIVOR, 'SIGSTOP');
    cpSync(dataOf(SURVIVOR), join(folder, 'outdated'), { recursive: true });
    shop.kill(SURVIVOR, 'SIGCONT');
    times.lost = await write('RPUSH events lost', 'SELECT 4', 'SET lost 3');
    await shop.stop();
    times.stopped = Date.now();
    for (const { name } of shop.members()) rmSync(dataOf(name), { recursive: true });
    renameSync(join(folder, 'outdated'), dataOf(SURVIVOR));
    await start();
    times.recovered = await write('RPUSH events new', 'SELECT 1', 'MOVE moved 3', 'SWAPDB 1 2');
    await write('FLUSHALL');
    await shop.stop();
  }, TIMEOUT_MS);
  afterAll(() => shop.stop(), TIMEOUT_MS);

  test('each side of the fork is restored without the writes of the other', async () => {
    const eventsAt = async (timeMs: number): Promise<unknown> =>
      (await restoreTo(folderAt(location), timeMs)).read(['LRANGE', 'events', '0', '-1']);
    expect(await eventsAt(times.lost)).toEqual(['common', 'lost']);
    expect(await eventsAt(times.recovered)).toEqual(['common', 'new']);
    await expect(eventsAt(times.stopped)).rejects.toThrow('NotRestorable');
    expect(messages.join('\n')).toContain('is not restorable (shard 0001: Recovered)');
  });

  test('history reads the archive through the data folder or the location', async () => {
    const flushes = await holdfast('history', 'shop', '--data', directory);
    expect(flushes).toMatch(/ 0001 +\d+ +flush /);
    expect(flushes).toContain(`holdfast restore ${location} shop MANIFEST`);
    const json = await holdfast('history', 'shop', 'events', '--location', location, '-o', 'json');
    const { windows, events } = JSON.parse(json) as HistoryView;
    expect(windows).toHaveLength(2);
    expect(events.map(({ type }) => type)).toEqual(['change', 'change', 'change', 'flush']);
  });

  test('--before-flush restores every database', async () => {
    const manifest = writeManifest(folder, 'rescued', spec);
    const { port } = await serveRestored(
      location,
      'shop',
      manifest,
      '--data',
      directory,
      '--before-flush',
    );
    const client = connect(port);
    onTestFinished(() => client.disconnect());
    const keysIn = async (database: number): Promise<string[]> =>
      (await Promise.all([client.select(database), client.keys('*')]))[1].sort();
    await expect
      .poll(() => Promise.all([0, 1, 2, 3, 4].map(keysIn)), PATIENTLY)
      .toEqual([['events', 'marker'], [], ['swapped'], ['moved'], []]);
  });
});
