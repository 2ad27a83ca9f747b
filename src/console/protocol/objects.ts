/** Declares the procedures that read and change Holdfast's custom resources. */
import type { Kind } from '#api/kinds.ts';
import type { Access } from '#management/model/access.ts';
import type { Change, ObjectId, Review, SpecVersion } from '#management/model/objects/change.ts';
import type { ObjectDetail, ObjectSummary } from '#management/model/objects/summary.ts';
import type { Action, Denials } from '#management/model/permissions.ts';

export interface Scope {
  readonly namespace: string;
}

export interface ObjectName extends Scope {
  readonly name: string;
}

export type { Action, Denials };

export interface ObjectProcedures {
  /** With `object`, the result is for that object, which a role may name or a manifest file may define. */
  denials(input: Scope & { object?: { kind: Kind; name: string } }): Denials;
  /** `cluster` selects the Snapshots of one cluster. */
  objects(input: Scope & { kind: Kind; cluster?: string }): readonly ObjectSummary[];
  object(input: ObjectId): ObjectDetail;
  clusterUsers(input: ObjectName): Access;
  /** Validates a change with a dry run. */
  reviewChange(input: Change): Review;
  /** If the change has risks, `confirmation` must be the object's name. */
  applyChange(input: Change & { confirmation: string }): object;
  deleteObject(input: ObjectId & { version: SpecVersion; confirmation: string }): object;
}
