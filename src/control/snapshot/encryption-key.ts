/** Checks that the encryption Secret of a complete backup still has the backup's key. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { type Step } from './step.ts';

/** Secrets are not watched. */
export const KEY_CHECK_MS = 60_000;

/** Returns the name of the Secret to check; '' for none. */
export function keySecretOf({ metadata, status }: Snapshot): string {
  if (status?.completedAt === undefined || metadata.deletionTimestamp !== undefined) return '';
  return status.backups?.encryption.secretName ?? '';
}

/** @param available the fingerprints of the keys in the Secret. */
export function withKeyCheck(step: Step, snapshot: Snapshot, available: readonly string[]): Step {
  // The status of a backup from before 0.3.0 may name no key.
  if (snapshot.status?.encryptionKey === undefined && available.length > 0)
    return { requeueAfterMs: KEY_CHECK_MS, ...step };
  const known = candidatesOf(snapshot.status?.encryptionKey ?? '', available);
  const present = known.filter((key) =>
    available.some((other) => digestOf(other) === digestOf(key)),
  );
  // A verification proves that the backup needs none of the missing candidates.
  const needed = step.fields?.verifiedAt !== undefined && present.length > 0 ? present : known;
  const checked = {
    ...step,
    fields: { ...step.fields, ...(needed.length > 0 && { encryptionKey: needed.join(' ') }) },
    requeueAfterMs: step.requeueAfterMs ?? KEY_CHECK_MS,
  };
  if (present.length > 0 && present.length === needed.length) return checked;
  const ids = needed.filter((key) => !present.includes(key)).map((key) => ` ${key.split(':')[0]}`);
  const fault =
    present.length === 0
      ? 'that encrypted the backup: add that key, or delete the Snapshot'
      : 'that may have encrypted the backup: add that key, or verify the backup again';
  const message = `Secret ${keySecretOf(snapshot)} lacks the key${ids.slice(0, 5).join(' or')} ${fault}`;
  return { ...checked, ready: { status: 'False', reason: 'KeyMissing', message } };
}

/** Returns the keys that the backup may need. The status of a backup from before 0.3.0 may have only an ID. */
function candidatesOf(recorded: string, available: readonly string[]): readonly string[] {
  if (recorded === '') return [];
  const withId = available.filter((key) => key.startsWith(`${recorded}:`));
  return withId.length > 0 ? withId : recorded.split(' ');
}

/** A key decrypts under any ID. */
function digestOf(fingerprint: string): string | undefined {
  return fingerprint.split(':').at(1);
}
