/** Reports whether the members of a cluster have applied its ParameterGroup. Pure. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { SettingsPlan } from '#operator/controllers/memorycluster/membership/member-requests.ts';

export function parameterGroupSynced(
  view: ClusterView,
  settings: SettingsPlan,
): ConditionIntent<typeof CLUSTER_CONDITIONS> | null {
  const type = 'ParameterGroupSynced';
  const group = view.observed.groups.parameters;
  if (group === null) return null;
  const subject = `ParameterGroup ${view.context.spec.parameterGroupName}`;
  const meanwhile =
    view.intent.groupValues.groupParameters === undefined
      ? 'only spec.parameters applies'
      : 'the last applied parameters remain in effect';
  if (group === 'missing') {
    const message = `${subject} not found; ${meanwhile}`;
    return { type, status: 'False', reason: 'ParameterGroupNotFound', message };
  }
  if (group.problem !== null) {
    const message = `${subject}: ${group.problem.message}; ${meanwhile}`;
    return { type, status: 'False', reason: 'ParameterGroupInvalid', message };
  }
  const isHeld = view.intent.refusals.some(({ reason }) => reason === 'EvictionRefused');
  return isHeld || settings.applied < settings.settings.revision
    ? { type, status: 'False', reason: 'Applying', message: `${subject} is being applied` }
    : { type, status: 'True', reason: 'Synced', message: `all members have applied ${subject}` };
}

export function reportParameterGroup(
  view: ClusterView,
  settings: SettingsPlan,
): Pick<MemoryClusterStatus, 'parameterGroup'> {
  const { observed, context } = view;
  const group = observed.groups.parameters;
  if (group === null || group === 'missing') return {};
  const parameterGroup =
    parameterGroupSynced(view, settings)?.status === 'True'
      ? { name: context.spec.parameterGroupName, generation: group.generation }
      : observed.previous?.parameterGroup;
  return parameterGroup === undefined ? {} : { parameterGroup };
}
