/** Computes the status and Events of a ParameterGroup or a SubnetGroup. Pure. */
import { mergeConditions } from '#api/conditions/conditions.ts';
import type {
  PARAMETER_GROUP_CONDITIONS,
  SUBNET_GROUP_CONDITIONS,
} from '#api/conditions/groups.ts';
import type { ParameterGroupStatus } from '#api/parameter-group.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import type { SubnetGroupStatus } from '#api/subnet-group.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { EventInput } from '#control/status/event.ts';
import type { GroupProblem, ParameterGroupEvaluation, SubnetGroupEvaluation } from './evaluate.ts';

/** The limits of the status schema. */
const MAX_CLUSTERS = 500;
const MAX_NAME_LENGTH = 253;

type Conditions = typeof PARAMETER_GROUP_CONDITIONS & typeof SUBNET_GROUP_CONDITIONS;

export interface ObservedGroup {
  readonly generation: number;
  readonly conditions: readonly ConditionValue[];
  /** The names of the clusters that use the group. */
  readonly clusters: readonly string[];
  /** RFC 3339. */
  readonly now: string;
}

export interface GroupPlan<Status> {
  readonly status: Status;
  readonly events: readonly EventInput[];
}

export function planParameterGroup(
  observed: ObservedGroup,
  { problem, inactive }: ParameterGroupEvaluation,
): GroupPlan<ParameterGroupStatus> {
  const inactiveParameters = [...new Set(inactive.map((name) => name.slice(0, MAX_NAME_LENGTH)))];
  const ignored =
    inactive.length === 0
      ? ''
      : `; these parameters have no effect: ${truncatedList(inactiveParameters)}`;
  const { status, events } = planGroup(observed, problem, `the group is valid${ignored}`);
  return { status: { ...status, inactiveParameters }, events };
}

export function planSubnetGroup(
  observed: ObservedGroup,
  { problem, subnets, zones }: SubnetGroupEvaluation,
): GroupPlan<SubnetGroupStatus> {
  const risk = zones.length >= 3 ? '' : '; a cluster needs three zones to survive the loss of one';
  const { status, events } = planGroup(observed, problem, `the group is valid${risk}`);
  const display = { ...status.display, zones: truncatedList(zones, ',') };
  return { status: { ...status, subnets, display }, events };
}

function planGroup(
  observed: ObservedGroup,
  problem: GroupProblem | null,
  validMessage: string,
): GroupPlan<Omit<ParameterGroupStatus, 'inactiveParameters'>> {
  const { generation, conditions: before, now } = observed;
  const { reason, message } = problem ?? ({ reason: 'Active', message: validMessage } as const);
  const ready = {
    type: 'Ready',
    status: problem === null ? 'True' : 'False',
    reason,
    message,
  } as const;
  const clusters = observed.clusters.toSorted();
  const status = {
    observedGeneration: generation,
    clusters: clusters.slice(0, MAX_CLUSTERS),
    display: { clusters: truncatedList(clusters, ',') },
    conditions: mergeConditions<Conditions>(before, [ready], generation, now),
  };
  if (before.some((condition) => condition.reason === reason)) return { status, events: [] };
  const type = problem === null ? 'Normal' : 'Warning';
  return { status, events: [{ type, reason, action: 'Reconcile', note: message }] };
}
