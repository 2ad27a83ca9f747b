/** Shows the merged slow log. It is not polled, because reading it connects to every data member. */
import { Box, Button, Group, NativeSelect, SegmentedControl } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Age } from '#console/ui/components/format.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import type { SlowCommand } from '#management/model/data/views.ts';
import { CollapsedText } from './excerpt.tsx';
import { Session } from './session.tsx';
import { UnreadMembers } from './unread.tsx';

export function SlowLogTab({ id, cluster }: TabProps): ReactNode {
  const shards = cluster.shards.map(({ name }) => name);
  return <Session id={id}>{(scope) => <MergedLog scope={scope} shards={shards} />}</Session>;
}

function MergedLog({ scope, shards }: { scope: DataScope; shards: readonly string[] }): ReactNode {
  const [shard, setShard] = useState('');
  const [order, setOrder] = useState('Newest');
  const query = useRead('slowLog', { ...scope, shard }, false);
  const options = shards.map((value) => ({ value, label: `Shard ${value}` }));
  return (
    <>
      <Group gap="xs">
        <NativeSelect
          aria-label="Shard"
          data={[{ value: '', label: 'All shards' }, ...options]}
          value={shard}
          onChange={(event) => setShard(event.currentTarget.value)}
        />
        <SegmentedControl
          aria-label="Order"
          data={['Newest', 'Slowest']}
          value={order}
          onChange={setOrder}
        />
        <Button variant="default" ml="auto" onClick={() => void query.refetch()}>
          {query.isRefetching ? 'Refreshing…' : 'Refresh'}
        </Button>
      </Group>
      <Loaded query={query}>
        {({ commands, unread }) => (
          <>
            <UnreadMembers unread={unread} />
            <Commands
              commands={
                order === 'Newest'
                  ? commands
                  : commands.toSorted((a, b) => b.durationUs - a.durationUs)
              }
            />
          </>
        )}
      </Loaded>
    </>
  );
}

function Commands({ commands }: { commands: readonly SlowCommand[] }): ReactNode {
  if (commands.length === 0) {
    return (
      <Empty title="No slow commands">
        Members record commands that run longer than the parameter slowlog-log-slower-than, which is
        10 ms by default.
      </Empty>
    );
  }
  return (
    <DataTable
      label="Slow commands"
      rows={commands}
      columns={{
        Time: ({ time }) => <Age time={time} />,
        Duration: ({ durationUs }) =>
          durationUs < 1000 ? `${durationUs} µs` : `${(durationUs / 1000).toFixed(1)} ms`,
        Command: ({ command }) => (
          <Box miw={240} className="user-text">
            <CollapsedText text={command} />
          </Box>
        ),
        Member: ({ member }) => member,
        Client: ({ client }) => client,
      }}
    />
  );
}
