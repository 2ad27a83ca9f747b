/** Declares the ParameterGroup resource: engine parameters that several clusters share. */
import {
  conditions,
  DISPLAY_TEXT,
  observedGeneration,
  parameterMap,
  USER_NAME,
} from './schema/blocks.ts';
import { rule, transition } from './schema/rules.ts';
import type { Named, Rule } from './schema/rules.ts';
import { choice, defaulted, object, present, set, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

export const FAMILIES = ['memorydb_redis6', 'memorydb_redis7', 'memorydb_valkey7'] as const;
export type Family = (typeof FAMILIES)[number];

const DEFAULT_PREFIX = 'default.';

/** Returns the name of the family's built-in group, which is empty and has no object. */
export function defaultGroupName(family: Family): string {
  return `${DEFAULT_PREFIX}${family.replace('_', '-')}`;
}

/** True if a cluster with this `parameterGroupName` uses no ParameterGroup object. */
export function isBuiltInParameterGroup(name: string): boolean {
  return name === '' || FAMILIES.some((family) => defaultGroupName(family) === name);
}

export const parameterGroupSpec = object('The desired state of the parameter group.', {
  family: defaulted(
    choice(
      'The MemoryDB engine family. All families have the same parameters. Cannot be changed.',
      FAMILIES,
    ),
    'memorydb_redis7',
  ),
  description: defaulted(text('A free-form description of the group.', { maxLength: 255 }), ''),
  parameters: present(
    parameterMap(
      'Engine parameters by name, such as maxmemory-policy. The spec.parameters of a cluster override them. While a ' +
        'value is invalid, clusters keep the last valid version of the group.',
    ),
  ),
});

export type ParameterGroupSpec = ValueOf<typeof parameterGroupSpec>;

export const parameterGroupStatus = object('The observed state of the parameter group.', {
  observedGeneration,
  clusters: present(set('The clusters that use the group.', text('A cluster.', USER_NAME), 500)),
  inactiveParameters: present(
    set('Parameters that are set but have no effect.', text('A name.', { maxLength: 253 }), 100),
  ),
  display: object('The lists as text, for the columns that kubectl get prints.', {
    clusters: text('The clusters that use the group.', DISPLAY_TEXT),
  }),
  conditions,
});

export type ParameterGroupStatus = ValueOf<typeof parameterGroupStatus>;

export const parameterGroupRootRules: readonly Rule<Named>[] = [
  rule({
    id: 'G1',
    name: 'NotBuiltIn',
    field: 'metadata.name',
    cel: `!self.metadata.name.startsWith('${DEFAULT_PREFIX}')`,
    message: `names that start with "${DEFAULT_PREFIX}" are reserved for built-in groups`,
    check: (self) => !self.metadata.name.startsWith(DEFAULT_PREFIX),
  }),
];

export const parameterGroupRules: readonly Rule<ParameterGroupSpec>[] = [
  transition({
    id: 'G2',
    name: 'FamilyImmutable',
    field: 'family',
    cel: 'self.family == oldSelf.family',
    message: 'family cannot be changed',
    check: (self, old) => self.family === old.family,
  }),
];
