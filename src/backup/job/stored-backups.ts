/** Reads, writes, lists and deletes the backups in a store: manifests and the parts that they name. */
import { createHash } from 'node:crypto';
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  type Part,
} from '#protocol/backup/manifest.ts';
import {
  clusterFolder,
  folderOf,
  isManifestName,
  isPartName,
  rdbNameOf,
} from '#protocol/backup/names.ts';
import type { ListedBackup } from '#protocol/backup/task.ts';
import { MAGIC_TEXT } from '#backup/store/encrypted-format.ts';
import { type Store, StoreError, type StoreErrorCode } from '#backup/store/store.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import { SnapshotCorruptError } from '#storage/snapshot/format.ts';
import type { SnapshotReader } from '#storage/snapshot/reader.ts';
import { BackupJobError } from './errors.ts';

/** Larger than a manifest of 500 shards. */
const MAX_MANIFEST_BYTES = 4 << 20;
/** Errors that can affect one object while the others remain readable. */
const PER_OBJECT_ERRORS: ReadonlySet<StoreErrorCode> = new Set([
  'Damaged',
  'Denied',
  'Failed',
  'Missing',
]);

/** Rejects with the store's error, or with `Damaged` if the object is not a manifest. */
export async function readManifest(store: Store, object: string): Promise<Manifest> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const piece of store.read(object)) {
    text += decoder.decode(piece, { stream: true });
    if (text.length > MAX_MANIFEST_BYTES) break;
  }
  if (text.startsWith(MAGIC_TEXT)) {
    const fix = 'set encryption in the backup location, or pass --key-file';
    throw new StoreError('Denied', `${object} in ${store.location} is encrypted: ${fix}`);
  }
  const manifest = decodeManifest(text);
  if (typeof manifest !== 'string') return manifest;
  throw new BackupJobError(
    'Damaged',
    `${object} in ${store.location} is not a valid backup: ${manifest}`,
  );
}

/** Returns null if the manifest does not exist. */
export async function findManifest(store: Store, object: string): Promise<Manifest | null> {
  try {
    return await readManifest(store, object);
  } catch (error) {
    if (error instanceof StoreError && error.code === 'Missing') return null;
    throw error;
  }
}

/** Writes the manifest, which completes the backup. All of its parts must already be stored. */
export async function putManifest(store: Store, object: string, manifest: Manifest): Promise<void> {
  const bytes = new TextEncoder().encode(encodeManifest(manifest));
  // oxlint-disable-next-line require-await -- a store takes what comes in pieces
  async function* whole(): AsyncIterable<Uint8Array> {
    yield bytes;
  }
  await store.create(object, bytes.length, whole());
}

/**
 * Completes a backup and returns its manifest. A job that was presumed lost may run at the same time as its
 * replacement. The first manifest is then the result of both, and none is written after the backup was deleted.
 */
export async function completeBackup(
  store: Store,
  object: string,
  manifest: Manifest,
): Promise<Manifest> {
  const missing = new Set(manifest.parts.map((part) => part.object));
  for await (const { name } of store.list(folderOf(object))) missing.delete(name);
  const [part] = missing;
  if (part !== undefined) {
    const message = `${part} in ${store.location} was deleted before the backup was complete`;
    throw new StoreError('Missing', message);
  }
  try {
    await putManifest(store, object, manifest);
    return manifest;
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'Exists') throw error;
    return await readManifest(store, object);
  }
}

/** Reads an object, and awaits `after` for each consumed chunk before it reads the next one. */
export async function* paced(
  store: Store,
  object: string,
  after: (bytes: number) => Promise<void>,
): AsyncIterable<Uint8Array> {
  for await (const piece of store.read(object)) {
    yield piece;
    countTransientBytes(piece.length);
    await after(piece.length);
  }
}

/** Reads a part. Throws `Damaged` at the end if its checksum does not match the manifest. */
export async function* checked(
  store: Store,
  part: Part,
  after: (bytes: number) => Promise<void>,
): AsyncIterable<Uint8Array> {
  const hash = createHash('sha256');
  for await (const piece of paced(store, part.object, after)) {
    hash.update(piece);
    yield piece;
  }
  if (hash.digest('hex') !== part.sha256)
    throw damaged(store, part, 'its checksum does not match the manifest');
}

export function damaged(store: Store, { object }: Part, why: string): BackupJobError {
  return new BackupJobError('Damaged', `${object} in ${store.location} is damaged: ${why}`);
}

/** Reads a part with `reader` and verifies it against the manifest. Rejects with `Damaged`. */
export async function readPart(
  store: Store,
  part: Part,
  reader: SnapshotReader,
  after: (bytes: number) => Promise<void>,
): Promise<void> {
  try {
    for await (const piece of checked(store, part, after)) reader.push(piece);
    const { digest, records } = reader.end();
    if (digest === part.digest && records === part.records) return;
  } catch (error) {
    throw error instanceof SnapshotCorruptError ? damaged(store, part, error.message) : error;
  }
  throw damaged(store, part, 'its digest or record count does not match the manifest');
}

/**
 * Lists all backups by name, with a message for each unreadable one: newer version, corrupt, or encrypted with another
 * key.
 */
export async function listBackups(
  store: Store,
): Promise<{ readonly backups: ListedBackup[]; readonly unreadable: string[] }> {
  const backups: ListedBackup[] = [];
  const unreadable: string[] = [];
  const names: string[] = [];
  for await (const { name } of store.scan('')) if (isManifestName(name)) names.push(name);
  for (const name of names.sort()) {
    const manifest = await readManifest(store, name).catch(whyUnreadable);
    if (typeof manifest === 'string') unreadable.push(manifest);
    else backups.push({ object: name, manifest });
  }
  return { backups, unreadable };
}

/** Returns the message of an error that affects only this manifest. Rethrows any other error. */
function whyUnreadable(error: unknown): string {
  const own = error instanceof StoreError && PER_OBJECT_ERRORS.has(error.code);
  if (own || error instanceof BackupJobError) return error.message;
  throw error;
}

/**
 * Deletes a backup's manifest, export and parts, and nothing else. The manifest goes first, so that an interrupted
 * removal leaves no incomplete backup.
 */
export async function removeBackup(store: Store, object: string): Promise<void> {
  if (!isManifestName(object)) {
    throw new StoreError('Failed', `cannot remove ${object}: it is not the name of a backup`);
  }
  await store.remove([object]);
  const names = [rdbNameOf(object)];
  // Listed from the cluster's folder, so that a symbolic link in place of the backup's folder is not followed.
  for await (const { name } of store.list(folderOf(object).slice(0, -1))) {
    if (name.startsWith(folderOf(object)) && isPartName(name)) names.push(name);
  }
  await store.remove(names);
}

/** Longer than any backup job runs. */
const ABANDONED_MS = 2 * 86_400_000;

/** Deletes the old parts that no manifest names, in the cluster folder that holds the manifest `object`. */
export async function sweep(store: Store, object: string, nowMs: number): Promise<void> {
  if (!isManifestName(object)) return;
  const named = new Set<string>();
  const spared: string[] = [];
  const old: string[] = [];
  for await (const { name, modifiedMs } of store.list(clusterFolder(object))) {
    if (isManifestName(name)) {
      const manifest = await readManifest(store, name).catch(whyUnreadable);
      if (typeof manifest === 'string') spared.push(folderOf(name));
      else for (const part of manifest.parts) named.add(part.object);
    } else if (isPartName(name) && modifiedMs < nowMs - ABANDONED_MS) {
      old.push(name);
    }
  }
  const isSpared = (name: string): boolean => spared.some((folder) => name.startsWith(folder));
  await store.remove(old.filter((name) => !named.has(name) && !isSpared(name)));
}
