/** Checks that the encryption Secret of a complete backup still has the backup's key. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { type Step, BUSY_MS, COMPLETE, SOON_MS, type ObservedSnapshot } from './step.ts';
import { accessTo } from '#control/resources/backup-location.ts';

/** Secrets are not watched. */
export const KEY_CHECK_MS = 60_000;
/** The delay before a job looks for an unknown key again. */
const RETRY_MS = 300_000;

/** Returns the name of the Secret to check; '' for none. */
export function keySecretOf({ metadata, status }: Snapshot): string {
  if (status?.completedAt === undefined || metadata.deletionTimestamp !== undefined) return '';
  return status.backups?.encryption.secretName ?? '';
}

/** Returns true for an encrypted backup of 0.2.0, whose operator recorded no key, until a job has read it. */
export function isKeyUnknown(snapshot: Snapshot): boolean {
  return keySecretOf(snapshot) !== '' && snapshot.status?.encryptionKey === undefined;
}

/** Plans a job that reads the backup's manifest. If it succeeds, one of the Secret's keys is the backup's. */
export function findKey(
  { backupJob, keys = [] }: ObservedSnapshot,
  { status }: Snapshot,
  now: string,
): Step {
  const before = status?.conditions.find(({ type }) => type === 'Ready');
  const ready = before?.status === 'False' ? unreadable(before.reason, before.message) : COMPLETE;
  const { backups, manifest = '' } = status ?? {};
  if (backups === undefined || keys.length === 0) return { ready, dismiss: true };
  switch (backupJob.state) {
    case 'absent': {
      const task = { task: 'verify', ...accessTo(backups), manifest, isKeyCheck: true } as const;
      return { ready, send: { task, backups } };
    }
    case 'busy':
      return { ready, requeueAfterMs: BUSY_MS };
    case 'done': {
      const { result } = backupJob;
      // The Secret may have changed since the job started.
      const used = result.type === 'checked' ? result.keys : undefined;
      if (used === undefined) return { ready, dismiss: true };
      return {
        ready: COMPLETE,
        fields: { encryptionKey: used.join(' ') },
        requeueAfterMs: SOON_MS,
      };
    }
    case 'speechless':
      return { ready, dismiss: true };
    case 'failed': {
      const { code, message, endedAt } = backupJob;
      return {
        ready: unreadable(code, message),
        dismiss: Date.parse(now) - Date.parse(endedAt) >= RETRY_MS,
      };
    }
    default:
      return backupJob satisfies never;
  }
}

function unreadable(code: string | undefined, message: string): Step['ready'] {
  return { status: 'False', reason: code === 'KeyMissing' ? code : 'Retrying', message };
}

/** @param available the fingerprints of the keys in the Secret. */
export function withKeyCheck(step: Step, snapshot: Snapshot, available: readonly string[]): Step {
  if (isKeyUnknown(snapshot) && available.length > 0)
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
  return { ...checked, ready: unreadable('KeyMissing', message) };
}

/** Returns the keys that the backup may need. A job of 0.2.0 records only an ID. */
function candidatesOf(recorded: string, available: readonly string[]): readonly string[] {
  if (recorded === '') return [];
  const withId = available.filter((key) => key.startsWith(`${recorded}:`));
  return withId.length > 0 ? withId : recorded.split(' ');
}

/** A key decrypts under any ID. */
function digestOf(fingerprint: string): string | undefined {
  return fingerprint.split(':').at(1);
}
