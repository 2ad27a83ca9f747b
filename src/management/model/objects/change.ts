/** Declares a requested change to a custom resource, and the result of its review. */
import type { Kind } from '#api/kinds.ts';
import type { Spec } from './spec.ts';

export interface ObjectId {
  readonly kind: Kind;
  readonly namespace: string;
  readonly name: string;
}

/** Identifies one version of a spec. Unlike the resourceVersion, it does not change with the status. */
export interface SpecVersion {
  readonly uid: string;
  readonly generation: number;
}

export type Operation =
  /** The password of a new User is stored in a new Secret. */
  | { readonly type: 'create'; readonly password?: string }
  | { readonly type: 'update'; readonly version: SpecVersion }
  | RestoreOperation;

/** Restores a Snapshot, or the log archive of a cluster. */
export type RestoreOperation =
  | { readonly type: 'restore'; readonly snapshotName: string }
  | { readonly type: 'restore'; readonly clusterName: string };

export interface Change extends ObjectId {
  readonly operation: Operation;
  /** The whole spec. For a restore, only the ACL, the shard and replica counts, the expiry mode and the target. */
  readonly spec: Spec;
}

export interface InputError {
  /** A path such as `spec.numShards`, `password`, or '' if the error concerns no single field. */
  readonly field: string;
  readonly message: string;
}

export interface Preview {
  /** The redacted YAML of the current object, or '' for a new one. */
  readonly before: string;
  readonly after: string;
  readonly notes: readonly string[];
  /** If there are any, the caller must confirm the change with the object's name. */
  readonly risks: readonly string[];
  /** The reason that the caller cannot apply the change, or null. */
  readonly denial: string | null;
}

export type Review = { readonly errors: readonly InputError[] } | Preview;
