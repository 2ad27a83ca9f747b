/** Copies a backup to another place, each part compared with its checksum on the way. */
import { randomBytes } from 'node:crypto';
import { type Part, totalsOf } from '#backup/catalogue/manifest.ts';
import { copyName, partName } from '#backup/catalogue/names.ts';
import type { CopyTask } from '#backup/catalogue/task.ts';
import type { Store } from '#backup/store/store.ts';
import { Progress, type Say } from './progress.ts';
import { checked, findManifest, putManifest, readManifest, sweep } from './shelf.ts';

/** Says the manifest of the copy in the end, also when an earlier run of the same task has written it. */
export async function copyBackup(
  task: CopyTask,
  source: Store,
  store: Store,
  say: Say,
): Promise<void> {
  const object = copyName(task.manifest, task.backup);
  const before = await findManifest(store, object);
  if (before !== null) {
    say({ type: 'backup', object, manifest: before });
    return;
  }
  const original = await readManifest(source, task.manifest);
  const progress = new Progress(say);
  progress.expect(totalsOf(original.parts).sizeBytes);
  const after = (bytes: number): Promise<void> => Promise.resolve(progress.done(bytes));
  const line = randomBytes(6).toString('hex');
  const parts: Part[] = [];
  for (const part of original.parts) {
    const name = partName(object, line, part.shard);
    await store.create(name, part.sizeBytes, checked(source, part, after));
    parts.push({ ...part, object: name });
  }
  const manifest = { ...original, backup: task.backup, keyId: store.keyId, parts };
  await putManifest(store, object, manifest);
  say({ type: 'backup', object, manifest });
  // what others left behind is no reason to call this one a failure
  await sweep(store, object, Date.now()).catch(() => undefined);
}
