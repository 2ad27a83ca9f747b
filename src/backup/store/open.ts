/** Opens the store that a task names. */
import { readFile } from 'node:fs/promises';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { Access, StoreLocation } from '#protocol/backup/task.ts';
import { BucketStore } from './bucket-store.ts';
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
  addProxySchemes();
  // Each SDK is imported lazily, because it takes up to a second to load.
  switch (location.kind) {
    case 's3':
      return new (await import('./s3/store.ts')).S3Store(location, warn);
    case 'gcs':
      return new BucketStore(new (await import('./gcs/bucket.ts')).GcsBucket(location));
    case 'azure':
      return new BucketStore(new (await import('./azure/container.ts')).AzureContainer(location));
    default: {
      const { kind } = location satisfies never as { readonly kind: string };
      const text = `this version of Holdfast does not support backup locations of the kind ${kind}: use a newer image`;
      throw new StoreError('Failed', text);
    }
  }
}

/** Most programs read the proxy `host:port` as an HTTP proxy. Node would ignore it and connect directly. */
function addProxySchemes(): void {
  for (const name of ['HTTP_PROXY', 'HTTPS_PROXY', 'http_proxy', 'https_proxy']) {
    const proxy = process.env[name] ?? '';
    if (proxy === '' || /^https?:\/\//.test(proxy)) continue;
    // The value may contain a password, so the message omits it.
    if (proxy.includes('://')) {
      throw new StoreError('Failed', `${name} must be a URL that begins with http:// or https://`);
    }
    process.env[name] = `http://${proxy}`;
  }
}

/** Writes to standard error, because standard output carries the job's reports. */
function warn(message: string): void {
  process.stderr.write(`warning: ${message}\n`);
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
