/** Tests what a start does with the folder that an earlier, unfinished start left. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { type ClusterFiles, clusterFiles, writeFile } from '#local/files.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { claimFolder } from './cluster-folder.ts';

const MANIFEST = {
  apiVersion: API_VERSION,
  kind: 'MemoryCluster',
  metadata: { name: 'shop' },
  spec: { numShards: 2 },
};
const [SHOP] = parseManifests('test', JSON.stringify(MANIFEST)).clusters.values();

let files: ClusterFiles;

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-folder-'));
  files = clusterFiles(folder, 'shop');
  return () => rmSync(folder, { recursive: true });
});

const claim = (hasBackup: boolean) => claimFolder(files, SHOP, { adoptsAny: true, hasBackup });
const form = (shard: string) => writeFile(files.identity(shard), JSON.stringify({ shard }));

test('an interrupted restore is repeated, and does not become an empty or partial cluster', async () => {
  expect(await claim(true)).toBe(true);
  await expect(claim(false)).rejects.toThrow('the restore of shop was interrupted');
  expect(await claim(true)).toBe(true);
  form('0001');
  await expect(claim(false)).rejects.toThrow('the restore of shop was interrupted');
  form('0002');
  expect(await claim(false)).toBe(false);
});

test('a cluster is still restored after a start without a backup that formed no shard', async () => {
  expect(await claim(false)).toBe(false);
  expect(await claim(true)).toBe(true);
  await expect(claim(false)).rejects.toThrow('interrupted');
});

test('a formed cluster is not replaced by a backup', async () => {
  await claim(false);
  form('0001');
  expect(await claim(true)).toBe(false);
});
