/** Shows the role, memory and replication lag of one member. */
import { Badge, Group, Progress, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { countOf } from '#console/ui/components/format.tsx';
import type { MemberView } from '#management/model/cluster.ts';
import { size } from '#management/model/units.ts';
import classes from './shard-map.module.css';

const NEARLY_FULL_PERCENT = 90;

export function hasProblem(member: MemberView): boolean {
  return member.trouble !== '' || member.state === 'unreachable';
}

function memoryText({ role, memoryBytes, maxmemoryBytes }: MemberView): string {
  if (role === 'log') return 'Stores only the log';
  if (memoryBytes === null) return '';
  return `${size(memoryBytes)} ${maxmemoryBytes === null ? 'used' : `of ${size(maxmemoryBytes)}`}`;
}

function lagText({ state, lagEntries }: MemberView): string {
  if (state !== 'available') return state;
  if (lagEntries === null) return '';
  return lagEntries === 0 ? 'in sync' : `${countOf(lagEntries, 'entry', 'entries')} behind`;
}

export function MemberCard({ member }: { member: MemberView }): ReactNode {
  const { name, role, zone, memoryBytes, maxmemoryBytes, tier } = member;
  const percent =
    memoryBytes === null || maxmemoryBytes === null ? null : (100 * memoryBytes) / maxmemoryBytes;
  return (
    <article
      className={classes.member}
      aria-label={`${name}, ${role}${zone && `, in ${zone}`}`}
      data-role={role}
      data-problem={hasProblem(member) || undefined}
    >
      <Group justify="space-between" gap={4}>
        <Text size="sm" fw={500} className="user-text">
          {name}
        </Text>
        <Badge
          variant={role === 'primary' ? 'filled' : 'light'}
          color={role === 'log' ? 'gray' : undefined}
        >
          {role}
        </Badge>
      </Group>
      <Group justify="space-between" gap={4} c="dimmed" fz="xs">
        {zone !== '' && <span className={classes.ownZone}>{zone}</span>}
        <span>{memoryText(member)}</span>
        <span>{lagText(member)}</span>
      </Group>
      {percent !== null && (
        <Progress
          size="xs"
          value={percent}
          color={percent >= NEARLY_FULL_PERCENT ? 'red' : undefined}
          aria-label={tier === undefined ? 'Memory used' : 'Capacity used'}
        />
      )}
      {tier !== undefined && (
        <Text size="xs" c="dimmed">
          {size(tier.residentBytes)} resident, {size(tier.coldBytes)} cold
        </Text>
      )}
      {member.trouble !== '' && (
        <Text size="xs" c="var(--mantine-color-error)" className="user-text">
          {member.trouble}
        </Text>
      )}
    </article>
  );
}
