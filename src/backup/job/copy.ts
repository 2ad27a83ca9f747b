/** Copies a backup to another location, verifying the checksum of each part during the transfer. */
import { createHash, randomBytes } from 'node:crypto';
import { type Part, totalsOf } from '#protocol/backup/manifest.ts';
import { copyName, partName } from '#protocol/backup/names.ts';
import type { CopyTask } from '#protocol/backup/task.ts';
import { withoutSettings } from '#backup/convert/without-settings.ts';
import { keyFieldsOf, type Store, StoreError } from '#backup/store/store.ts';
import { SnapshotCorruptError } from '#storage/snapshot/format.ts';
import { Progress, type Reporter } from './progress.ts';
import {
  checked,
  completeBackup,
  damaged,
  findManifest,
  readManifest,
  sweep,
} from './stored-backups.ts';

/** Reports the manifest of the copy at the end, even if an earlier run of the same task wrote it. */
export async function copyBackup(
  task: CopyTask,
  source: Store,
  store: Store,
  emit: Reporter,
): Promise<void> {
  const object = copyName(task.manifest, task.backup);
  const before = await findManifest(store, object);
  if (before !== null) {
    // A copy keeps the times of its original, which may have been deleted since.
    const { startedAt, completedAt } = (await findManifest(source, task.manifest)) ?? before;
    if (startedAt !== before.startedAt || completedAt !== before.completedAt) {
      const fault = `backup ${task.backup} in ${store.location} already exists and is not a copy of ${task.manifest}`;
      throw new StoreError('Exists', `${fault}: delete it or choose another name`);
    }
    emit({ type: 'backup', object, manifest: before });
    return;
  }
  // The copy of a base backup is an ordinary backup, which the archive neither uses nor prunes.
  const {
    archive: _archive,
    keyFingerprint: _key,
    ...original
  } = await readManifest(source, task.manifest);
  const progress = new Progress(emit);
  progress.expect(totalsOf(original.parts).sizeBytes);
  const after = (bytes: number): Promise<void> => Promise.resolve(progress.done(bytes));
  const runId = randomBytes(6).toString('hex');
  const parts: Part[] = [];
  for (const part of original.parts) {
    const name = partName(object, runId, part.shard);
    try {
      parts.push(await copyPart(part, checked(source, part, after), store, name));
    } catch (error) {
      throw error instanceof SnapshotCorruptError ? damaged(source, part, error.message) : error;
    }
  }
  const manifest = { ...original, backup: task.backup, ...keyFieldsOf(store), parts };
  emit({ type: 'backup', object, manifest: await completeBackup(store, object, manifest) });
  // A failed cleanup of other runs' leftovers must not fail this copy.
  await sweep(store, object, Date.now()).catch(() => undefined);
}

/** Parts that older versions wrote contain the settings, with password hashes. The copy does not. */
async function copyPart(
  part: Part,
  bytes: AsyncIterable<Uint8Array>,
  store: Store,
  object: string,
): Promise<Part> {
  const file = await withoutSettings({ sizeBytes: part.sizeBytes, bytes });
  const hash = createHash('sha256');
  async function* hashed(): AsyncIterable<Uint8Array> {
    for await (const piece of file.bytes) {
      hash.update(piece);
      yield piece;
    }
  }
  await store.create(object, file.sizeBytes, hashed());
  return { ...part, object, sizeBytes: file.sizeBytes, sha256: hash.digest('hex') };
}
