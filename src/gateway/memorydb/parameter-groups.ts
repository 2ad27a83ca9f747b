/** Serves the operations on parameter groups. */
import type * as aws from '@aws-sdk/client-memorydb';
import type { ParameterGroup } from '#api/kinds.ts';
import { invalidCombination, invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { arnOf } from './arn.ts';
import { create, get, list, nameOf, removeUnused, update } from './objects.ts';
import { checkParameter, checkParameterName, PARAMETERS } from './parameters.ts';

const KIND = 'ParameterGroup';

export const PARAMETER_GROUP_OPERATIONS = {
  async CreateParameterGroup(
    input: Checked<aws.CreateParameterGroupRequest>,
    call: Call,
  ): Promise<aws.CreateParameterGroupResponse> {
    const { ParameterGroupName: name, Tags: tags } = input;
    const spec = { family: input.Family, description: input.Description };
    return { ParameterGroup: describe(call, await create(call, KIND, { name, spec, tags })) };
  },

  async UpdateParameterGroup(
    input: Checked<aws.UpdateParameterGroupRequest>,
    call: Call,
  ): Promise<aws.UpdateParameterGroupResponse> {
    if (input.ParameterNameValues.length === 0) throw invalidValue('ParameterNameValues is empty');
    const parameters: Record<string, string> = {};
    for (const { ParameterName = '', ParameterValue = '' } of input.ParameterNameValues) {
      checkParameter(ParameterName, ParameterValue);
      parameters[ParameterName] = ParameterValue;
    }
    const group = await update(call, KIND, input.ParameterGroupName, () => ({
      spec: { parameters },
    }));
    return { ParameterGroup: describe(call, group) };
  },

  async ResetParameterGroup(
    input: Checked<aws.ResetParameterGroupRequest>,
    call: Call,
  ): Promise<aws.ResetParameterGroupResponse> {
    const { ParameterGroupName, AllParameters = false, ParameterNames = [] } = input;
    if (AllParameters === ParameterNames.length > 0) {
      throw invalidCombination('set either AllParameters or ParameterNames');
    }
    for (const name of ParameterNames) checkParameterName(name);
    const removed = Object.fromEntries(ParameterNames.map((name) => [name, null]));
    const spec = { parameters: AllParameters ? null : removed };
    const group = await update(call, KIND, ParameterGroupName, () => ({ spec }));
    return { ParameterGroup: describe(call, group) };
  },

  async DeleteParameterGroup(
    input: Checked<aws.DeleteParameterGroupRequest>,
    call: Call,
  ): Promise<aws.DeleteParameterGroupResponse> {
    const group = await removeUnused(call, KIND, input.ParameterGroupName, 'parameterGroupName');
    return { ParameterGroup: describe(call, group) };
  },

  async DescribeParameterGroups(
    input: Checked<aws.DescribeParameterGroupsRequest>,
    call: Call,
  ): Promise<aws.DescribeParameterGroupsResponse> {
    const [items, NextToken] = page(
      await list(call, KIND, input.ParameterGroupName),
      nameOf,
      input,
    );
    return { ParameterGroups: items.map((group) => describe(call, group)), NextToken };
  },

  async DescribeParameters(
    input: Checked<aws.DescribeParametersRequest>,
    call: Call,
  ): Promise<aws.DescribeParametersResponse> {
    const { parameters } = (await get(call, KIND, input.ParameterGroupName)).spec;
    const [items, NextToken] = page(PARAMETERS, ({ Name = '' }) => Name, input);
    const Parameters = items.map((item) => ({
      ...item,
      Value: parameters[item.Name ?? ''] ?? item.Value,
    }));
    return { Parameters, NextToken };
  },
};

function describe(call: Call, group: ParameterGroup): aws.ParameterGroup {
  const { family, description } = group.spec;
  return { Name: nameOf(group), Family: family, Description: description, ARN: arnOf(call, group) };
}
