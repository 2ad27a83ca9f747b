/** Declares the SubnetGroup resource: the zones in which the members of a cluster are placed. */
import {
  conditions,
  DISPLAY_TEXT,
  NETWORK_ID,
  observedGeneration,
  USER_NAME,
} from './schema/blocks.ts';
import { rule } from './schema/rules.ts';
import type { Named, Rule } from './schema/rules.ts';
import { defaulted, list, object, present, required, set, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

/** The built-in group, which has no object. It selects all zones. */
export const DEFAULT_SUBNET_GROUP = 'default';
export const MAX_SUBNETS = 20;

/** The chart value `subnets`: the zone of each subnet ID. */
export type SubnetTable = Readonly<Record<string, string>>;

/** Returns the zone that `id` selects, or null if it has the form of a subnet ID but is not in the table. */
export function zoneOfSubnet(id: string, table: SubnetTable): string | null {
  if (Object.hasOwn(table, id)) return table[id];
  return id.startsWith('subnet-') ? null : id;
}

export const subnetGroupSpec = object('The desired state of the subnet group.', {
  description: defaulted(text('A free-form description of the group.', { maxLength: 255 }), ''),
  subnetIds: required(
    set(
      'At least one zone name or key of the chart value subnets. A change affects only members that have no volume yet.',
      text('A zone name or a subnet ID.', NETWORK_ID),
      MAX_SUBNETS,
    ),
  ),
});

export type SubnetGroupSpec = ValueOf<typeof subnetGroupSpec>;

export const subnetGroupStatus = object('The observed state of the subnet group.', {
  observedGeneration,
  subnets: present(
    list(
      'The subnets whose zone is known.',
      object('A subnet.', {
        id: required(text('The entry of spec.subnetIds.', NETWORK_ID)),
        zone: required(text('The zone that it selects.', { maxLength: 63 })),
      }),
      MAX_SUBNETS,
    ),
  ),
  clusters: present(set('The clusters that use the group.', text('A cluster.', USER_NAME), 500)),
  display: object('The lists as text, for the columns that kubectl get prints.', {
    zones: text('The zones of the group.', DISPLAY_TEXT),
    clusters: text('The clusters that use the group.', DISPLAY_TEXT),
  }),
  conditions,
});

export type SubnetGroupStatus = ValueOf<typeof subnetGroupStatus>;

export const subnetGroupRootRules: readonly Rule<Named>[] = [
  rule({
    id: 'G3',
    name: 'NotDefault',
    field: 'metadata.name',
    cel: `self.metadata.name != '${DEFAULT_SUBNET_GROUP}'`,
    message: `${DEFAULT_SUBNET_GROUP} is built in and cannot be defined`,
    check: (self) => self.metadata.name !== DEFAULT_SUBNET_GROUP,
  }),
];

export const subnetGroupRules: readonly Rule<SubnetGroupSpec>[] = [
  rule({
    id: 'G4',
    name: 'HasSubnets',
    field: 'subnetIds',
    cel: 'self.subnetIds.size() > 0',
    message: 'subnetIds must have at least one entry',
    check: (self) => self.subnetIds.length > 0,
  }),
];
