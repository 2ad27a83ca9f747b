/** Detects that the spec of an object has changed since the caller read it. */
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { ManagementError } from '#management/errors.ts';
import type { ObjectId, SpecVersion } from '#management/model/objects/change.ts';

export function versionOf({ metadata: { uid = '', generation = 1 } }: KubeObject): SpecVersion {
  return { uid, generation };
}

/** Returns the object, or throws if its spec has another version. */
export async function readUnchanged(
  store: ObjectStore,
  { kind, namespace, name }: ObjectId,
  expected: SpecVersion,
): Promise<KubeObject> {
  const object = await store.get(kind, namespace, name);
  const { uid, generation } = versionOf(object);
  if (uid === expected.uid && generation === expected.generation) return object;
  throw new ManagementError(
    'invalid-state',
    `${kind} ${name} has changed since you opened it, so nothing was written: reload it and try again`,
  );
}
