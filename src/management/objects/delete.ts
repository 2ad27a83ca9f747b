/** Deletes a custom resource, unless it is protected or its policies have changed since the caller read them. */
import type { ObjectStore } from '#kube/store.ts';
import { ManagementError } from '#management/errors.ts';
import type { ObjectId, SpecVersion } from '#management/model/objects/change.ts';
import { deletionOf } from '#management/model/objects/deletion.ts';
import { readUnchanged } from './version.ts';

export async function deleteObject(
  store: ObjectStore,
  id: ObjectId,
  version: SpecVersion,
): Promise<void> {
  const { blocker } = deletionOf(id.kind, await readUnchanged(store, id, version));
  if (blocker !== null) throw new ManagementError('invalid-state', blocker);
  await store.delete(id.kind, id.namespace, id.name, version.uid);
}
