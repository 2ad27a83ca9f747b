/** Validates ParameterGroups and SubnetGroups, for their own status and for the clusters that use them. Pure. */
import type { ParameterGroup, SubnetGroup } from '#api/kinds.ts';
import { describeErrors } from '#api/schema/parse.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { zoneOfSubnet } from '#api/subnet-group.ts';
import type { SubnetGroupStatus, SubnetTable } from '#api/subnet-group.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { optionName } from '#protocol/config/arguments.ts';
import {
  checkParameters,
  effectiveParameters,
  PARAMETER_KEYS,
} from '#protocol/config/parameters.ts';
import type { Parameters } from '#control/topology/settings.ts';

export const PARAMETER_NAMES: ReadonlySet<string> = new Set(PARAMETER_KEYS.map(optionName));

export interface GroupProblem {
  readonly reason: 'Invalid' | 'ParameterInvalid' | 'SubnetUnknown';
  readonly message: string;
}

export interface ParameterGroupEvaluation {
  /** null if the group can be applied. */
  readonly problem: GroupProblem | null;
  readonly generation: number;
  /** The known parameters with valid values. */
  readonly parameters: Parameters;
  /** Unknown names. They are accepted, because MemoryDB has parameters that have no meaning here. */
  readonly inactive: readonly string[];
}

export function evaluateParameterGroup(group: Parsed<ParameterGroup>): ParameterGroupEvaluation {
  if (!group.ok) {
    const message = describeErrors(group.errors);
    return { problem: { reason: 'Invalid', message }, generation: 0, parameters: {}, inactive: [] };
  }
  const { parameters } = group.value.spec;
  const known = Object.entries(parameters).filter(([name]) => PARAMETER_NAMES.has(name));
  const message = truncatedList(checkParameters(Object.fromEntries(known)), '; ');
  return {
    problem: message === '' ? null : { reason: 'ParameterInvalid', message },
    generation: group.value.metadata.generation ?? 0,
    parameters: effectiveParameters(parameters),
    inactive: Object.keys(parameters)
      .filter((name) => !PARAMETER_NAMES.has(name))
      .toSorted(),
  };
}

export interface SubnetGroupEvaluation {
  /** null if the group can be applied. */
  readonly problem: GroupProblem | null;
  readonly subnets: SubnetGroupStatus['subnets'];
  readonly zones: readonly string[];
}

export function evaluateSubnetGroup(
  group: Parsed<SubnetGroup>,
  table: SubnetTable,
): SubnetGroupEvaluation {
  if (!group.ok) {
    const message = describeErrors(group.errors);
    return { problem: { reason: 'Invalid', message }, subnets: [], zones: [] };
  }
  const found = group.value.spec.subnetIds.map((id) => ({ id, zone: zoneOfSubnet(id, table) }));
  const subnets = found.flatMap(({ id, zone }) => (zone === null ? [] : [{ id, zone }]));
  const unknown = found.filter(({ zone }) => zone === null).map(({ id }) => id);
  const message = `unknown subnet ${truncatedList(unknown)}: add it to the chart value subnets, or use the name of a zone`;
  return {
    problem: unknown.length === 0 ? null : { reason: 'SubnetUnknown', message },
    subnets,
    zones: [...new Set(subnets.map(({ zone }) => zone))].toSorted(),
  };
}
