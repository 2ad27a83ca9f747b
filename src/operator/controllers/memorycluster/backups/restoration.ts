/** Defines the next step in the restore of a new cluster. restore.ts plans it. */
import type { Action } from '#operator/controllers/memorycluster/actions.ts';

export type RestoreRequest = Extract<Action, { readonly type: 'start-backup-job' }>['jobRequest'];

export interface Restoration {
  /** The backup job to run; null if no job is needed yet, or any longer. */
  readonly jobRequest: RestoreRequest | null;
  /** The digest of the initial snapshot of each unformed shard; null if not known yet. */
  readonly snapshotDigests: ReadonlyMap<string, string | null>;
  /** Why the restore is blocked; '' if it is not. */
  readonly problem: string;
  /** Describes the check or replay of the source while it runs. No member is created meanwhile. */
  readonly preparation?: string;
}
