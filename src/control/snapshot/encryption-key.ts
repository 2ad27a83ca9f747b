/** Checks that the encryption Secret of a complete backup still has the backup's key. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import type { Step } from './step.ts';

/** Secrets are not watched. */
export const KEY_CHECK_MS = 60_000;

/** Returns the name of the Secret to check; '' for none. */
export function keySecretOf({ metadata, status }: Snapshot): string {
  if (status?.completedAt === undefined || metadata.deletionTimestamp !== undefined) return '';
  return status.backups?.encryption.secretName ?? '';
}

/** @param available the fingerprints of the keys in the Secret. */
export function withKeyCheck(step: Step, snapshot: Snapshot, available: readonly string[]): Step {
  // Version 0.2.0 recorded no key. If such a backup is readable with a Secret that has one key, it needs that key.
  const encryptionKey =
    snapshot.status?.encryptionKey ?? (available.length === 1 ? available[0] : '');
  const checked = {
    ...step,
    fields: { ...step.fields, ...(encryptionKey !== '' && { encryptionKey }) },
    requeueAfterMs: step.requeueAfterMs ?? KEY_CHECK_MS,
  };
  if (available.some((key) => matches(encryptionKey, key))) return checked;
  const key = encryptionKey === '' ? 'the key' : `the key ${encryptionKey.split(':')[0]}`;
  const message = `Secret ${keySecretOf(snapshot)} lacks ${key} that encrypted the backup: add that key, or delete the Snapshot`;
  return { ...checked, ready: { status: 'False', reason: 'KeyMissing', message } };
}

/** A key decrypts under any ID. `needed` is only an ID if a job of version 0.2.0 wrote the backup, or '' if unknown. */
function matches(needed: string, fingerprint: string): boolean {
  const [id, digest] = fingerprint.split(':');
  return needed === '' || needed === id || needed.endsWith(`:${digest}`);
}
