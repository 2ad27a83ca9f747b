/** Renders the reference page of conditions and reasons, docs/reference/conditions.md. generate.ts writes the file. */
import type { Kind } from '#api/kinds.ts';
import { ACL_CONDITIONS, USER_CONDITIONS } from './access.ts';
import {
  CLUSTER_CONDITIONS,
  type ConditionInfo,
  ONLY_WHILE_TRUE,
  type ReasonInfo,
} from './conditions.ts';
import { PARAMETER_GROUP_CONDITIONS, SUBNET_GROUP_CONDITIONS } from './groups.ts';
import { SNAPSHOT_CONDITIONS } from './snapshot.ts';

export const CONDITIONS: Readonly<Record<Kind, Readonly<Record<string, ConditionInfo>>>> = {
  MemoryCluster: CLUSTER_CONDITIONS,
  User: USER_CONDITIONS,
  ACL: ACL_CONDITIONS,
  Snapshot: SNAPSHOT_CONDITIONS,
  ParameterGroup: PARAMETER_GROUP_CONDITIONS,
  SubnetGroup: SUBNET_GROUP_CONDITIONS,
};

const HEAD = `# Conditions

<!-- Written by \`npm run generate\` from the tables in src/api. -->

This page lists the conditions and reasons in \`status.conditions\` of each kind. \`kubectl describe\` shows each condition with a
message that has the details. Most changes also create an Event with the same reason. If a reason has no remedy, no action is needed.
`;

export function renderConditions(): string {
  const kinds = Object.entries(CONDITIONS).map(([kind, conditions]) => {
    const sections = Object.entries(conditions).map(([type, info]) => section(type, info));
    return `\n## ${kind}\n${sections.join('')}`;
  });
  return HEAD + kinds.join('');
}

function section(type: string, { meaning, reasons }: ConditionInfo): string {
  const isOnlyWhileTrue = ONLY_WHILE_TRUE.some((other) => other === type);
  const rows = Object.entries(reasons).map(([reason, info]) => row(reason, info));
  return `
### ${type}

${meaning}${isOnlyWhileTrue ? ' This condition is present only while it is true.' : ''}

| Reason | Meaning | Remedy |
|---|---|---|
${rows.join('')}`;
}

function row(reason: string, info: ReasonInfo): string {
  const [meaning, remedy] = typeof info === 'string' ? [info, ''] : info;
  return `| \`${reason}\` | ${meaning} | ${remedy} |\n`;
}
