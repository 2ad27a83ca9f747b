/** Declares the procedures that read and change Holdfast's custom resources. */
import type { Kind } from '#api/kinds.ts';

export interface Scope {
  readonly namespace: string;
}

export interface ObjectName extends Scope {
  readonly name: string;
}

export type Action =
  | `${'create' | 'patch' | 'delete'} ${Kind}`
  | 'create Secret'
  | 'failover'
  | 'restart'
  | 'logs'
  | 'data';

/** The reason for each action that the caller cannot take. */
export type Denials = Readonly<Partial<Record<Action, string>>>;

export interface ObjectProcedures {
  /** With `object`, the result is for that object, which a role may name or a manifest file may define. */
  denials(input: Scope & { object?: { kind: Kind; name: string } }): Denials;
}
