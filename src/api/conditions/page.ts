/** Renders the reference page of conditions and reasons, docs/CONDITIONS.md. generate.ts writes the file. */
import { ACL_CONDITIONS, USER_CONDITIONS } from './access.ts';
import {
  CLUSTER_CONDITIONS,
  type ConditionInfo,
  ONLY_WHILE_TRUE,
  type ReasonInfo,
} from './conditions.ts';
import { SNAPSHOT_CONDITIONS } from './snapshot.ts';
import type { Kind } from '#api/kinds.ts';

export const CONDITIONS: Readonly<Record<Kind, Readonly<Record<string, ConditionInfo>>>> = {
  MemoryCluster: CLUSTER_CONDITIONS,
  User: USER_CONDITIONS,
  ACL: ACL_CONDITIONS,
  Snapshot: SNAPSHOT_CONDITIONS,
};

const HEAD = `# Conditions

<!-- Written by \`npm run generate\` from the tables in src/api. -->

What \`status.conditions\` of each kind may say. \`kubectl describe\` shows them, each with a message that has the names and the
numbers; most changes are also Events with the same reason. Where nothing stands under "what to do", there is nothing to do.
`;

export function renderConditions(): string {
  const kinds = Object.entries(CONDITIONS).map(([kind, conditions]) => {
    const sections = Object.entries(conditions).map(([type, info]) => section(type, info));
    return `\n## ${kind}\n${sections.join('')}`;
  });
  return HEAD + kinds.join('');
}

function section(type: string, { meaning, reasons }: ConditionInfo): string {
  const isThere = ONLY_WHILE_TRUE.some((other) => other === type);
  const rows = Object.entries(reasons).map(([reason, info]) => row(reason, info));
  return `
### ${type}

${meaning}${isThere ? ' It is there only while it is true.' : ''}

| reason | what it means | what to do |
|---|---|---|
${rows.join('')}`;
}

function row(reason: string, info: ReasonInfo): string {
  const [meaning, remedy] = typeof info === 'string' ? [info, ''] : info;
  return `| \`${reason}\` | ${meaning} | ${remedy} |\n`;
}
