/** Shows the members of a cluster, with one row for each shard and one column for each zone. */
import { Badge, Group, Paper, Progress, Stack, Text, TextInput, Title } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { Paged } from '#console/ui/components/paged.tsx';
import type { ShardView } from '#management/model/cluster.ts';
import { hasProblem, MemberCard } from './member-card.tsx';
import { FailoverAction } from './operations.tsx';
import classes from './shard-map.module.css';
import { colorOf, SlotBar } from './slot-bar.tsx';
import type { TabProps } from './tab.ts';

const PAGE_SHARDS = 12;
const FAILING_STATES = new Set(['degraded', 'unavailable']);

function isFailing({ state, members }: ShardView): boolean {
  return FAILING_STATES.has(state) || members.some(hasProblem);
}

export function ShardMap({ id, cluster }: TabProps): ReactNode {
  const [filter, setFilter] = useState('');
  const { shards, reshardingPercent } = cluster;
  const zones = [
    ...new Set(shards.flatMap(({ members }) => members.map(({ zone }) => zone))),
  ].sort();
  const isPaged = shards.length > PAGE_SHARDS;
  // A problem must not be hidden on a later page.
  const listed = isPaged
    ? shards
        .filter(({ name }) => name.includes(filter.trim()))
        .sort((a, b) => Number(isFailing(b)) - Number(isFailing(a)))
    : shards;
  return (
    <Paper p="md">
      <Stack gap="sm">
        <Group justify="space-between">
          <Title order={2}>Shards</Title>
          {reshardingPercent !== null && (
            <Group gap="xs">
              <Text size="sm">Migrating slots: {Math.floor(reshardingPercent)}%</Text>
              <Progress value={reshardingPercent} w={140} aria-label="Slot migration" />
            </Group>
          )}
          {isPaged && (
            <TextInput
              size="xs"
              aria-label="Find a shard"
              placeholder="Find a shard"
              value={filter}
              onChange={(event) => setFilter(event.currentTarget.value)}
            />
          )}
        </Group>
        <SlotBar shards={shards} />
        {zones.some(Boolean) && (
          <div className={classes.zoneNames} aria-hidden>
            <span>Zone</span>
            {zones.map((zone) => (
              <span key={zone}>{zone || 'No zone'}</span>
            ))}
          </div>
        )}
        {listed.length === 0 && <Text size="sm">No shard has this number.</Text>}
        <Paged items={listed} pageSize={PAGE_SHARDS}>
          {(page) =>
            page.map((shard) => <ShardRow key={shard.name} id={id} shard={shard} zones={zones} />)
          }
        </Paged>
      </Stack>
    </Paper>
  );
}

function ShardRow({
  id,
  shard,
  zones,
}: {
  id: ObjectName;
  shard: ShardView;
  zones: readonly string[];
}): ReactNode {
  const slots = shard.slots.length === 0 ? 'No slots' : `Slots ${shard.slots.join(', ')}`;
  const byZone = Map.groupBy(shard.members, ({ zone }) => zone);
  return (
    <section className={classes.shard} aria-label={`Shard ${shard.name}`}>
      <div className={classes.shardName} style={{ borderColor: colorOf(shard) }}>
        <Group gap={6}>
          <Title order={3}>Shard {shard.name}</Title>
          {shard.state !== 'available' && (
            <Badge color={FAILING_STATES.has(shard.state) ? 'red' : undefined}>{shard.state}</Badge>
          )}
        </Group>
        <Text size="xs" c="dimmed" lineClamp={2} title={slots}>
          {slots}
        </Text>
        <FailoverAction id={id} shard={shard} />
      </div>
      {zones.map((zone) => (
        <div key={zone} className={classes.zone}>
          {byZone.get(zone)?.map((member) => (
            <MemberCard key={member.name} member={member} />
          ))}
        </div>
      ))}
    </section>
  );
}
