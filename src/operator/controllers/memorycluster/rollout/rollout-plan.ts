/**
 * Defines the result of planning a rolling restart (rollout.ts). Slot migration and volume replacement read it to
 * decide whether they must wait for restarts.
 */
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';

export interface RolloutPlan {
  readonly actions: readonly Action[];
  readonly events: readonly EventInput[];
  /** Members that still have to be restarted, for status. */
  readonly outdated: readonly string[];
  /** Members that were restarted and are not healthy yet. */
  readonly returning: readonly string[];
  /** True if changes are deferred until the maintenance window. */
  readonly holdsBack: boolean;
  /** Members whose new template is deferred. */
  readonly held: readonly string[];
  /** The reason why the rollout is waiting; '' if it is not. */
  readonly waitingFor: string;
  /** True if restarts are making progress, which pauses slot migration. */
  readonly holdsSlots: boolean;
  /** Shards that the rollout does not wait for. */
  readonly stranded: ReadonlySet<string>;
}
