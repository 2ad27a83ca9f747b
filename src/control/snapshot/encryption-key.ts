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

/**
 * Returns the keys that the backup may need. The operator of 0.2.0 recorded no key, and its jobs recorded only an ID.
 * Every key that fits at the first check is then a candidate.
 */
function candidatesOf(recorded: string, available: readonly string[]): readonly string[] {
  if (recorded === '') return available;
  const withId = available.filter((key) => key.startsWith(`${recorded}:`));
  return withId.length > 0 ? withId : recorded.split(' ');
}

/** A key decrypts under any ID. */
function digestOf(fingerprint: string): string | undefined {
  return fingerprint.split(':').at(1);
}
