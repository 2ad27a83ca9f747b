/** Loads a store's encryption keys from a key file, which has the same format as the one for members' disks. */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { readKeyLines } from '#base/key-file.ts';
import { fingerprintsIn } from '#protocol/auth/key-fingerprint.ts';
import { StoreError } from './store.ts';

export interface Keys {
  readonly file: string;
  /** ID of the key that encrypts new objects. */
  readonly currentId: string;
  /** The current key comes first. */
  readonly fingerprints: readonly string[];
  readonly byId: ReadonlyMap<string, KeyObject>;
}

export async function readKeys(file: string): Promise<Keys> {
  const content = await readFile(file, 'utf8').catch((error: Error) => {
    throw new StoreError('Failed', `cannot read the key file: ${error.message}`, { cause: error });
  });
  const lines = readKeyLines(content);
  if (typeof lines === 'string') throw new StoreError('Failed', `key file ${file}: ${lines}`);
  const keys = lines.map(
    ({ id, digits }) => [id, createSecretKey(Buffer.from(digits, 'hex'))] as const,
  );
  return {
    file,
    currentId: lines[0].id,
    fingerprints: fingerprintsIn(content),
    byId: new Map(keys),
  };
}
