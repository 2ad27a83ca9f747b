/** Exports a backup as one RDB file that Redis or Valkey can load. */
import { type ExportOmission, SEARCH_INDEXES } from '#api/omissions.ts';
import { Catalog } from '#engine/search/catalog/catalog.ts';
import { newestCatalog } from '#storage/keyspace/index-catalog.ts';
import { type Part, totalsOf } from '#protocol/backup/manifest.ts';
import { rdbNameOf } from '#protocol/backup/names.ts';
import type { ExportTask } from '#protocol/backup/task.ts';
import type { Omission } from '#backup/convert/rdb/content.ts';
import { planRdb, type RdbPlan, writeRdb } from '#backup/convert/rdb/rdb.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { refuseOmissions } from './omissions.ts';
import { Progress, type Reporter } from './progress.ts';
import { readHead } from './restore-source.ts';
import { findManifest, paced, readManifest } from './stored-backups.ts';

/** Reports the same result if an earlier run of the task wrote the file. */
export async function exportRdb(task: ExportTask, store: Store, emit: Reporter): Promise<void> {
  const { parts } = await readManifest(store, task.manifest);
  const progress = new Progress(emit);
  // The parts are read twice: once to plan the file and once to write it.
  progress.expect(2 * totalsOf(parts).sizeBytes);
  const after = (bytes: number): Promise<void> => Promise.resolve(progress.done(bytes));
  const sources = parts.map(({ object, slots }) => ({
    open: () => paced(store, object, after),
    slots,
  }));
  const { omit = [], isVersionFixed = false } = task;
  let plan = await planRdb(sources, task.version);
  if (plan.hashesWithoutTimes > 0 && !isVersionFixed && !omit.includes('field-expiry')) {
    progress.expect(totalsOf(parts).sizeBytes);
    plan = await planRdb(sources, 12);
  }
  const omissions = omissionsOf(plan, await catalogOf(store, parts));
  refuseOmissions('export', 'spec.rdbOmit', omissions, omit);
  const object = rdbNameOf(task.manifest);
  if (!(await isWritten(store, object, plan))) {
    await store.create(object, plan.sizeBytes, writeRdb(sources, plan));
    await removeIfBackupDeleted(store, task.manifest, object);
  }
  const { sizeBytes, version } = plan;
  const leftOut = omissions.map(({ description }) => description);
  emit({ type: 'exported', object, sizeBytes, version, leftOut });
}

async function catalogOf(store: Store, parts: readonly Part[]): Promise<Catalog> {
  const catalogs = [];
  for (const part of parts) catalogs.push((await readHead(store, part)).indexCatalog);
  return new Catalog(newestCatalog(catalogs));
}

function omissionsOf(plan: RdbPlan, { indexes, dictionaries }: Catalog): Omission[] {
  const { hashesWithoutTimes, unportableStreams } = plan;
  const all: [ExportOmission, count: number, description: string][] = [
    [
      'field-expiry',
      hashesWithoutTimes,
      `the field expiry times of ${hashesWithoutTimes} hashes, which require RDB version 12`,
    ],
    [
      SEARCH_INDEXES,
      indexes.length + dictionaries.length,
      `the definitions of ${indexes.length} search indexes and ${dictionaries.length} dictionaries`,
    ],
    [
      'unportable-streams',
      unportableStreams,
      `${unportableStreams} streams with a field or value of 16378, 2097146 or 268435450 bytes, which could crash the server and which only "holdfast copy" transfers`,
    ],
  ];
  return all.flatMap(([kind, count, description]) => (count > 0 ? [{ kind, description }] : []));
}

/**
 * True if the export exists. An existing object is always complete, and the same backup yields the same file. Rejects
 * with `Exists` if a different file has the name.
 */
async function isWritten(store: Store, object: string, plan: RdbPlan): Promise<boolean> {
  for await (const { name, sizeBytes } of store.list(object)) {
    if (name !== object) continue;
    const version = await versionOf(store, object);
    if (version === plan.version && sizeBytes === plan.sizeBytes) return true;
    const what = `${object} in ${store.location} already exists with version ${version}`;
    throw new StoreError('Exists', `${what}: delete it to export version ${plan.version}`);
  }
  return false;
}

/** Reads the RDB version, which follows the magic string `REDIS`. */
async function versionOf(store: Store, object: string): Promise<number> {
  for await (const piece of store.read(object)) {
    return Number(new TextDecoder().decode(piece.subarray(5, 9)));
  }
  return 0;
}

/**
 * Deletes the export if the backup was deleted meanwhile. A deletion starts with the manifest and may have missed this
 * file.
 */
async function removeIfBackupDeleted(
  store: Store,
  manifest: string,
  object: string,
): Promise<void> {
  if ((await findManifest(store, manifest)) !== null) return;
  await store.remove([object]);
  throw new StoreError('Missing', `${manifest} in ${store.location} was deleted during the export`);
}
