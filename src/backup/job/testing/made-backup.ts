/** Test helpers that create a backup in a folder without a cluster, and run backup jobs in the test's process. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { SlotRange } from '#base/slot.ts';
import { encodeManifest, GROUP_COUNT, type Manifest } from '#protocol/backup/manifest.ts';
import { manifestName, partName } from '#protocol/backup/names.ts';
import type { Access, Report, Task } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { CATALOG_LEVEL } from '#storage/keyspace/index-catalog.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';

const SLOTS: readonly (readonly SlotRange[])[] = [[[0, 8191]], [[8192, 16383]]];
/** One hash tag for each of these slot ranges. */
const TAGS = ['b', 'a'];

export function folderAt(path: string): Access {
  return { store: { kind: 'folder', path }, encryptionKeyFile: '' };
}

/** Creates a backup of two shards with `keys` keys each. Returns the manifest and its object name. */
export function makeBackup(
  folder: string,
  backup: string,
  keys = 3,
  libraries = NO_LIBRARIES,
  minValueBytes = 0,
  indexCatalog = NO_LIBRARIES,
  fill: (driver: Driver, tag: string) => void = () => {},
): { readonly object: string; readonly manifest: Manifest } {
  const object = manifestName('shop', 'id', backup);
  const parts = SLOTS.map((slots, at) => {
    const driver = new Driver('primary');
    for (let i = 0; i < keys; i++)
      driver.set(`{${TAGS[at]}}${i}`, `value ${i}`.padEnd(minValueBytes));
    fill(driver, `{${TAGS[at]}}`);
    const formatLevel = indexCatalog.size > 0 ? CATALOG_LEVEL : 3;
    const bytes = fileOf(driver.keyspace, { ...HEAD, formatLevel, libraries, indexCatalog });
    const { records, digest } = load(bytes);
    const name = partName(object, '0123456789ab', `000${at + 1}`);
    write(folder, name, bytes);
    return {
      shard: `000${at + 1}`,
      slots,
      object: name,
      sizeBytes: bytes.length,
      sha256: createHash('sha256').update(bytes).digest('hex'),
      index: HEAD.index,
      term: HEAD.term,
      shardTimeMs: HEAD.shardTimeMs,
      records,
      digest,
      memoryBytes: 1000,
    };
  });
  const manifest: Manifest = {
    version: 1,
    backup,
    source: 'manual',
    cluster: {
      name: 'shop',
      namespace: 'app',
      clusterId: 'id',
      engineVersion: '7.2',
      clusterMode: true,
      durability: 'sync',
    },
    startedAt: '2026-01-01T03:00:00.000Z',
    completedAt: '2026-01-01T03:01:00.000Z',
    keyId: '',
    parts,
    groupBytes: Array<number>(GROUP_COUNT).fill(1),
    furtherKeys: 0,
  };
  write(folder, object, Buffer.from(encodeManifest(manifest)));
  return { object, manifest };
}

function write(folder: string, name: string, bytes: Uint8Array): void {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

/** Runs the task and returns its last report. */
export async function lastReport(task: Task): Promise<Report | undefined> {
  const reports: Report[] = [];
  await run(task, (report) => reports.push(report));
  return reports.at(-1);
}
