/** Opens the store that a task names. */
import { readFile } from 'node:fs/promises';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { Access, StoreLocation } from '#backup/catalog/task.ts';
import { EncryptedStore } from './encrypted.ts';
import { FolderStore } from './folder.ts';
import { readKeys } from './keys.ts';
import { type Store, StoreError } from './store.ts';

/** Rejects with `StoreError` if the location or the keys are invalid. Sends no request yet. */
export async function openStore({ store: location, encryptionKeyFile }: Access): Promise<Store> {
  if (encryptionKeyFile === '') return await openLocation(location);
  const keys = await readKeys(encryptionKeyFile);
  return new EncryptedStore(await openLocation(location), keys);
}

async function openLocation(location: StoreLocation): Promise<Store> {
  if (location.kind === 'folder') return new FolderStore(location.path);
  if (location.caFile !== undefined) await trust(location.caFile);
  // Imported lazily, because the AWS SDK takes almost a second to load.
  const { S3Store } = await import('./s3.ts');
  return new S3Store(location);
}

/** Adds this CA to the trusted CAs of the whole process. */
async function trust(caFile: string): Promise<void> {
  try {
    const ca = await readFile(caFile, 'utf8');
    setDefaultCACertificates([...getCACertificates('default'), ca]);
  } catch (error) {
    const why = (error as Error).message;
    throw new StoreError('Failed', `cannot use the CA in ${caFile}: ${why}`, { cause: error });
  }
}
