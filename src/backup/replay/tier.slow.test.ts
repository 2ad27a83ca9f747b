/** Tests replays that hold several times their memory limit, with a real tier file. */
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ReplayTier } from '#protocol/backup/archive-tasks.ts';
import type { Report } from '#protocol/backup/task.ts';
import { lastReport } from '#backup/job/testing/made-backup.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { ReplayMemory } from './replay-memory.ts';
import {
  ALL,
  expectReport,
  failureOf,
  LOWER,
  RecordedCluster,
  UPPER,
} from './testing/recorded-cluster.ts';
import type { RecordedShard } from './testing/recorded-shard.ts';

const MIB = 1 << 20;
const MEMORY_BYTES = 8 * MIB;
const VALUES_PER_MIB = 128;

function valueOf(at: number): string {
  return `${at} `.padEnd(MIB / VALUES_PER_MIB, 'x');
}

/** Calls `change` for as many keys as take this many MiB, with one entry for each MiB. */
function writeMib(
  shard: RecordedShard,
  timeMs: number,
  mib: number,
  change: (keys: Driver, at: number) => unknown,
): void {
  for (let from = 0; from < mib * VALUES_PER_MIB; from += VALUES_PER_MIB) {
    shard.write(timeMs, (keys) => {
      for (let at = from; at < from + VALUES_PER_MIB; at++) change(keys, at);
    });
  }
}

function replay(
  cluster: RecordedCluster,
  timeMs: number,
  tier: Partial<ReplayTier> = {},
): Promise<Report | undefined> {
  const directory = join(cluster.folder, 'tier');
  return lastReport({
    ...cluster.replayTask(timeMs),
    memoryBytes: MEMORY_BYTES,
    tier: { directory, ...tier },
  });
}

function openTierFiles(): string[] {
  if (process.platform !== 'linux') return [];
  const paths = readdirSync('/proc/self/fd', { withFileTypes: true }).flatMap(({ name }) => {
    try {
      return [readlinkSync(`/proc/self/fd/${name}`)];
    } catch {
      // The descriptor of the listing itself is closed already.
      return [];
    }
  });
  return paths.filter((path) => path.includes('cold-values.tier'));
}

test('shards that are five times the limit keep their content and their loaded size', async () => {
  const cluster = await RecordedCluster.create();
  const shards = [await cluster.addShard('0001', LOWER), await cluster.addShard('0002', UPPER)];
  const tags = ['{b}', '{a}'];
  for (const [number, shard] of shards.entries())
    writeMib(shard, 500, 30, (keys, at) => keys.set(`${tags[number]}${at}`, valueOf(at)));
  await cluster.takeBase(1000);
  for (const [number, shard] of shards.entries()) {
    writeMib(shard, 2000, 10, (keys, at) => [
      keys.overwrite(`${tags[number]}${3 * at}`, 20, 'changed'),
      keys.hashSet(`${tags[number]}hash${at % 500}`, `${at}`, valueOf(at)),
    ]);
    shard.checkpoint();
  }
  await cluster.store(4000, 4);
  const { manifest } = expectReport('backup', await replay(cluster, 3000));
  for (const [at, { driver }] of shards.entries()) {
    expect(manifest.parts[at].digest).toBe(driver.keyspace.digest());
    expect(manifest.parts[at].memoryBytes / driver.keyspace.memoryBytes).toBeCloseTo(1, 1);
  }
  expect(readdirSync(join(cluster.folder, 'tier'))).toEqual([]);
  expect(openTierFiles()).toEqual([]);
});

test('a full file, values that cannot spill and an unusable folder end in clear errors', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  writeMib(shard, 2000, 100, (keys, at) => keys.set(`${at}`, valueOf(at)));
  shard.write(3000, (keys) => keys.overwrite('large', 30 * MIB, 'x'));
  await cluster.store(4000, 4);
  expect(await failureOf(replay(cluster, 2000, { maxBytes: 64 * MIB }))).toMatch(
    /^DoesNotFit: the values of shard 0001 .* on disk/,
  );
  expect(await failureOf(replay(cluster, 3000))).toMatch(
    /^DoesNotFit: .* cannot move to disk .* 8 MiB/,
  );
  const directory = join(cluster.folder, 'file');
  writeFileSync(directory, '');
  expect(await failureOf(replay(cluster, 2000, { directory }))).toMatch(/^TierFailed: .*EEXIST/);
  expect(readdirSync(cluster.folder, { recursive: true }).join('\n')).not.toMatch(/replay-.*\./);
});

test('two scans yield the same bytes although a compaction was unfinished', async () => {
  const { folder } = await RecordedCluster.create();
  const memory = new ReplayMemory({
    memoryBytes: MEMORY_BYTES,
    tier: { directory: folder, maxBytes: 64 * MIB },
  });
  const { keyspace } = memory;
  const source = new Driver('primary');
  const apply = (change: () => void): void => {
    change();
    const effects = source.takeEffects();
    keyspace.apply(effects, 0, effects.length);
  };
  const count = 54 * VALUES_PER_MIB;
  for (let at = 0; at < count; at++) {
    apply(() => source.set(`${at}`, valueOf(at)));
    memory.afterEntry('0001');
  }
  for (let at = 0; at < count; at += 2) apply(() => source.delete(`${at}`));
  memory.reclaim();
  const readBytes = keyspace.tier?.statistics.readBytes ?? 0;
  keyspace.tier?.work();
  expect(keyspace.tier?.statistics.readBytes).toBeGreaterThan(readBytes);
  memory.freeze();
  const [first, second] = [1, 2].map(() => {
    keyspace.snapshotScan.resetCostEstimate();
    return fileOf(keyspace, HEAD);
  });
  memory.close();
  expect(Buffer.compare(first, second)).toBe(0);
});
