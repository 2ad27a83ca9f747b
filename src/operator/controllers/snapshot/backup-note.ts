/**
 * Keeps the identity of a Snapshot's backup in an annotation. Tools that restore a namespace drop the status, and the
 * Snapshot would then take a new backup under its old name.
 */
import { ANNOTATIONS } from '#api/names.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import type { Applier } from '#kube/apply.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';

/** Annotates a Snapshot whose next status is complete, and returns the current object. */
export async function noteBackup(
  applier: Applier,
  object: KubeObject,
  next: SnapshotStatus,
): Promise<KubeObject> {
  const {
    name,
    namespace = '',
    uid = '',
    resourceVersion = '',
    deletionTimestamp,
  } = object.metadata;
  if (
    next.completedAt === undefined ||
    deletionTimestamp !== undefined ||
    noteOf(object)?.status.manifest === next.manifest
  )
    return object;
  const {
    conditions: _conditions,
    observedGeneration: _generation,
    verifiedAt: _verified,
    ...status
  } = next;
  const annotations = { [ANNOTATIONS.backup]: JSON.stringify({ namespace, name, status }) };
  return await applier.patchMetadata('Snapshot', namespace, name, {
    uid,
    resourceVersion,
    annotations,
  });
}

/**
 * Rebuilds a lost status, and returns true if it did. The backup is verified, because it may have been deleted since. A
 * copy of the object in another namespace shares the backup, and must not delete it.
 */
export async function restoreStatus(applier: Applier, object: KubeObject): Promise<boolean> {
  const note = stringAt(object, 'status', 'completedAt') === '' ? noteOf(object) : undefined;
  if (note === undefined) return false;
  const { name, namespace = '', uid = '' } = object.metadata;
  const spec = { verify: true, ...(note.namespace !== namespace && { deletionPolicy: 'Retain' }) };
  // The annotation is written before the complete status, and a stale cache or a crash can separate the two.
  const isCompleting = note.namespace === namespace && stringAt(object, 'status', 'phase') !== '';
  await applier.patchStatus(
    isCompleting ? object : await applier.patchSpec('Snapshot', namespace, { name, uid }, spec),
    note.status,
  );
  return true;
}

/** Ignores an annotation that is invalid, or that was copied from a Snapshot with another name. */
function noteOf(
  object: KubeObject,
): { readonly namespace: unknown; readonly status: SnapshotStatus } | undefined {
  try {
    const { name, namespace, status } = JSON.parse(
      object.metadata.annotations?.[ANNOTATIONS.backup] ?? '{}',
    ) as Record<string, unknown>;
    const snapshot =
      name === object.metadata.name ? parsed('Snapshot', { ...object, status }) : null;
    const noted = snapshot?.ok === true ? snapshot.value.status : undefined;
    return noted?.completedAt === undefined ? undefined : { namespace, status: noted };
  } catch {
    return undefined;
  }
}
