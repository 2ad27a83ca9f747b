/**
 * Declares the operations on objects that front ends need. `KubeClient` implements them with the API server, and local
 * mode implements them with files. Both reject with an `ApiError`: 404 NotFound, 409 AlreadyExists or Conflict, and
 * 422 Invalid.
 */
import type { KindName } from './kinds.ts';
import type { KubeObject } from './object.ts';

export interface ObjectStore {
  get(kind: KindName, namespace: string, name: string): Promise<KubeObject>;
  /** Returns the objects in name order. */
  list(kind: KindName, namespace: string): Promise<{ readonly items: readonly KubeObject[] }>;
  /** Validates the object, fills in its defaults and stores it. */
  create(object: KubeObject, fieldManager: string): Promise<KubeObject>;
  /** Applies a JSON merge patch. If the patch has a stale `metadata.resourceVersion`, it fails with Conflict. */
  merge(kind: KindName, namespace: string, name: string, patch: object): Promise<KubeObject>;
  /** Starts the deletion. `uid` guards against deleting a successor with the same name. */
  delete(kind: KindName, namespace: string, name: string, uid?: string): Promise<void>;
}
