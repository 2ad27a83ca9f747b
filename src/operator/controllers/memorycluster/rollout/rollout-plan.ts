/**
 * Defines the result of planning a rolling restart (rollout.ts). Slot migration and volume replacement read it to
 * decide whether they must wait for restarts.
 */
import type { KubeObject } from '#kube/object.ts';
import type { Action, PlaceholderRequest } from '#operator/controllers/memorycluster/actions.ts';
import type { EventInput } from '#control/status/event.ts';

/** The next move of a member out of a crowded zone; see scheduling/zone-move.ts. */
export interface ZoneMove {
  readonly member: string;
  readonly claim: KubeObject;
  readonly placeholder: PlaceholderRequest;
  /** The zone in which the placeholder has a node and volumes; '' until then. */
  readonly zone: string;
  /** False if the placeholder does not fit, or only tests whether another zone exists. */
  readonly isProgressing: boolean;
  /** Why the placeholder does not fit; '' if that is not certain. */
  readonly problem: string;
}

/** Whether the members' next pods can be scheduled; see scheduling/placeholder-plan.ts. */
export interface SchedulingPlan {
  readonly actions: readonly Action[];
  /** Members whose next pod is not known to fit. They keep their running pod. */
  readonly waiting: ReadonlySet<string>;
  /** Members that are being suspended or resumed, and whose next pod is not known to fit. They keep their template. */
  readonly keepingTemplate: ReadonlySet<string>;
  /** Why the pod of a waiting member does not fit; '' if that is not certain yet. */
  readonly problem: string;
  /** True if volumes should grow but must wait. */
  readonly holdsVolumes: boolean;
  /** True if new resources are not effective yet, because no pod that has them is scheduled. */
  readonly holdsResources: boolean;
  readonly zoneMove: ZoneMove | null;
}

export interface RolloutPlan {
  readonly scheduling: SchedulingPlan;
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
