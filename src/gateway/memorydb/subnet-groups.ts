/** Serves the operations on subnet groups, which select zones. */
import type * as aws from '@aws-sdk/client-memorydb';
import type { SubnetGroup } from '#api/kinds.ts';
import { zoneOfSubnet } from '#api/subnet-group.ts';
import { Fault } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { arnOf } from './arn.ts';
import { create, list, nameOf, removeUnused, update } from './objects.ts';

export const SUBNET_GROUP_OPERATIONS = {
  async CreateSubnetGroup(
    input: Checked<aws.CreateSubnetGroupRequest>,
    call: Call,
  ): Promise<aws.CreateSubnetGroupResponse> {
    const { SubnetGroupName: name, Description: description, SubnetIds, Tags: tags } = input;
    checkSubnets(call, SubnetIds);
    const spec = { description, subnetIds: SubnetIds };
    return { SubnetGroup: describe(call, await create(call, 'SubnetGroup', { name, spec, tags })) };
  },

  async UpdateSubnetGroup(
    input: Checked<aws.UpdateSubnetGroupRequest>,
    call: Call,
  ): Promise<aws.UpdateSubnetGroupResponse> {
    const { SubnetGroupName: name, Description: description, SubnetIds: subnetIds } = input;
    if (subnetIds !== undefined) {
      checkSubnets(call, subnetIds);
      await refuseToDropUsedZones(call, name.toLowerCase(), subnetIds);
    }
    const group = await update(call, 'SubnetGroup', name, () => ({
      spec: { description, subnetIds },
    }));
    return { SubnetGroup: describe(call, group) };
  },

  async DeleteSubnetGroup(
    input: Checked<aws.DeleteSubnetGroupRequest>,
    call: Call,
  ): Promise<aws.DeleteSubnetGroupResponse> {
    const group = await removeUnused(call, 'SubnetGroup', input.SubnetGroupName, 'subnetGroupName');
    return { SubnetGroup: describe(call, group) };
  },

  async DescribeSubnetGroups(
    input: Checked<aws.DescribeSubnetGroupsRequest>,
    call: Call,
  ): Promise<aws.DescribeSubnetGroupsResponse> {
    const groups = await list(call, 'SubnetGroup', input.SubnetGroupName);
    const [items, NextToken] = page(groups, nameOf, input);
    return { SubnetGroups: items.map((group) => describe(call, group)), NextToken };
  },
};

function zoneOf({ backend: { tables } }: Call, id: string): string | null {
  return tables === null ? 'local' : zoneOfSubnet(id, tables.subnets);
}

function checkSubnets(call: Call, ids: readonly string[]): void {
  const unknown = ids.find((id) => zoneOf(call, id) === null);
  if (unknown === undefined) return;
  throw new Fault(
    'InvalidSubnet',
    `unknown subnet ${unknown}: use a zone name, or set the chart value subnets.${unknown} to a zone`,
  );
}

/** A member cannot leave the zone of its volume. */
async function refuseToDropUsedZones(
  call: Call,
  group: string,
  ids: readonly string[],
): Promise<void> {
  if (call.backend.tables === null) return;
  const zones = new Set(ids.map((id) => zoneOf(call, id)));
  const outside = (await list(call, 'MemoryCluster'))
    .filter(({ spec }) => spec.subnetGroupName === group)
    .flatMap(({ status }) => status?.shards.flatMap(({ members }) => members) ?? [])
    .find(({ zone = '' }) => zone !== '' && !zones.has(zone));
  if (outside === undefined) return;
  const message = `the group must keep a subnet in zone ${outside.zone}, because ${outside.name} runs there`;
  throw new Fault('SubnetInUse', message);
}

function describe(call: Call, group: SubnetGroup): aws.SubnetGroup {
  return {
    Name: nameOf(group),
    Description: group.spec.description,
    Subnets: group.spec.subnetIds.map((id) => ({
      Identifier: id,
      AvailabilityZone: { Name: zoneOf(call, id) ?? undefined },
    })),
    ARN: arnOf(call, group),
  };
}
