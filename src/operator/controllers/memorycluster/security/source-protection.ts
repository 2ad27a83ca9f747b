/** Keeps a new cluster from storing the data of an encrypted backup or archive in plaintext by omission. Pure. */
import { isEncrypted, whyNotPlaintext } from '#api/backups.ts';
import { archiveLocation } from '#api/follow/spec.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

export function plaintextRefusals(
  { restore }: Observed,
  { storage, follow, backups }: MemoryClusterSpec,
): readonly { readonly reason: 'EncryptionRequired'; readonly message: string }[] {
  const source = follow?.archive
    ? archiveLocation(follow.archive, backups)
    : (restore?.archive ?? restore?.origin)?.backups;
  // Adopted volumes have their own data, and the source is not read.
  if (storage.adoptClusterId !== '' || source === undefined || !isEncrypted(source)) return [];
  const message = whyNotPlaintext(storage);
  return message === '' ? [] : [{ reason: 'EncryptionRequired', message }];
}
