import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { Manifest } from '#protocol/backup/manifest.ts';
import { ALL, RecordedCluster } from '#backup/replay/testing/recorded-cluster.ts';
import { chainEndingAt } from '#backup/timeline/chain.ts';
import { RANGE_MS, syntheticRange } from './testing/synthetic-store.ts';

const RANGES = 3_000_000;
const PROGRAM = join(import.meta.dirname, 'testing/large-archive-main.ts');

test('start, restore and retention work in a 64 MiB heap with 3,000,000 ranges in a shard', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  shard.write(1500, (keys) => keys.set('a', 'early'));
  await cluster.store(2000);
  const { tail } = shard.chain;
  if (tail === null) throw new Error('no range was stored');
  const { header } = syntheticRange(tail, RANGES);
  shard.chain = chainEndingAt(header);
  shard.tracker.index = header.last.index;
  const endMs = header.timeMs;
  await cluster.takeBase(endMs);
  shard.write(endMs + 1, (keys) => keys.set('a', 'late'));
  await cluster.store(endMs + 10);

  const times = [2000 + 5000 * RANGE_MS, endMs + 5];
  const words = [cluster.folder, JSON.stringify(tail), RANGES, ...times].map(String);
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--max-old-space-size=64',
    PROGRAM,
    ...words,
  ]);
  const result = JSON.parse(stdout) as { manifests: Manifest[]; peakMiB: Record<string, number> };
  process.stdout.write(`peak memory in MiB: ${JSON.stringify(result.peakMiB)}\n`);
  expect(result).toMatchObject({
    windows: [[{ fromMs: 1000, toMs: endMs + 9 }], [{ fromMs: endMs, toMs: endMs + 9 }]],
    damage: [],
    backups: 4,
    firstIndex: header.last.index + 1,
  });
  expect(result.manifests.map((one) => cluster.stringsIn(one))).toEqual([
    ['0001 a=early'],
    ['0001 a=late'],
  ]);
  expect(result.manifests[0].parts[0].index).toBe(tail.last.index + 5000);
  expect(result.peakMiB['retention']).toBeLessThan(320);
}, 900_000);
