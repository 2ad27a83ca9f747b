/** Checks that the claim to which a complete backup was written still exists. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import type { ObjectMeta } from '#kube/object.ts';
import type { Step } from './step.ts';

/** The claims of users are not watched. */
const CHECK_MS = 60_000;

/** Returns the name of the claim to check; '' for none. */
export function backupClaimOf({ metadata, status }: Snapshot): string {
  if (status?.completedAt === undefined || metadata.deletionTimestamp !== undefined) return '';
  return status.backups?.volumeClaim?.name ?? '';
}

/** A new claim with the same name may be empty or restored, and only a verification shows which. */
export function withVolumeCheck(step: Step, snapshot: Snapshot, claim: ObjectMeta | null): Step {
  const { uid = '', creationTimestamp = '', deletionTimestamp } = claim ?? {};
  const { claimUid = uid, verifiedAt = '' } = { ...snapshot.status, ...step.fields };
  const checked = { ...step, requeueAfterMs: step.requeueAfterMs ?? CHECK_MS };
  const isDeleted = claim === null || deletionTimestamp !== undefined;
  if (!isDeleted && (claimUid === uid || Date.parse(verifiedAt) > Date.parse(creationTimestamp)))
    return { ...checked, fields: { ...step.fields, claimUid: uid } };
  const fault = isDeleted ? 'was deleted: restore it' : 'was replaced: verify the backup again';
  const message = `the claim ${backupClaimOf(snapshot)} with the backup ${fault}, or delete the Snapshot`;
  return { ...checked, ready: { status: 'False', reason: 'VolumeMissing', message } };
}
