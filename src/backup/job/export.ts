/** Writes a backup as one RDB file, with which people can go to any Redis or Valkey. */
import { totalsOf } from '#backup/catalog/manifest.ts';
import { rdbNameOf } from '#backup/catalog/names.ts';
import type { ExportTask } from '#backup/catalog/task.ts';
import { planRdb, type RdbPlan, writeRdb } from '#backup/convert/rdb/rdb.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { Progress, type Say } from './progress.ts';
import { findManifest, paced, readManifest } from './stored-backups.ts';

/** Says the same when an earlier run of the task has written the file. */
export async function exportRdb(task: ExportTask, store: Store, say: Say): Promise<void> {
  const { parts } = await readManifest(store, task.manifest);
  const progress = new Progress(say);
  // once to know what the file will be, once to write it
  progress.expect(2 * totalsOf(parts).sizeBytes);
  const after = (bytes: number): Promise<void> => Promise.resolve(progress.done(bytes));
  const sources = parts.map(({ object, slots }) => ({
    open: () => paced(store, object, after),
    slots,
  }));
  const plan = await planRdb(sources, task.version);
  const object = rdbNameOf(task.manifest);
  if (!(await isWritten(store, object, plan))) {
    await store.create(object, plan.sizeBytes, writeRdb(sources, plan));
    await giveWay(store, task.manifest, object);
  }
  const { sizeBytes, hashesWithoutTimes: count } = plan;
  const leftOut = count === 0 ? [] : [`when fields of ${count} hashes expire: version 12 has that`];
  say({ type: 'exported', object, sizeBytes, leftOut });
}

/** What has a name is whole, and the same backup gives the same file. Rejects with `Exists` when it is another one. */
async function isWritten(store: Store, object: string, plan: RdbPlan): Promise<boolean> {
  for await (const { name, sizeBytes } of store.list(object)) {
    if (name !== object) continue;
    const version = await versionOf(store, object);
    if (version === plan.version && sizeBytes === plan.sizeBytes) return true;
    const what = `${object} in ${store.place} is there already, of version ${version}`;
    throw new StoreError('Exists', `${what}: remove it to have one of version ${plan.version}`);
  }
  return false;
}

/** As it stands behind the word REDIS. */
async function versionOf(store: Store, object: string): Promise<number> {
  for await (const piece of store.read(object)) {
    return Number(new TextDecoder().decode(piece.subarray(5, 9)));
  }
  return 0;
}

/** Whoever removes the backup begins with its manifest, and may have looked for this file before it was there. */
async function giveWay(store: Store, manifest: string, object: string): Promise<void> {
  if ((await findManifest(store, manifest)) !== null) return;
  await store.remove([object]);
  throw new StoreError('Missing', `${manifest} in ${store.place} was removed meanwhile`);
}
