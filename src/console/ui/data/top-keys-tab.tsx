/** Shows the hottest and the largest keys of all shards. Both searches add load, so they run only on request. */
import { Box, Button, Group, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { useWrite } from '#console/ui/api/hooks.ts';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Empty, ErrorAlert } from '#console/ui/components/states.tsx';
import { byteRate, cpuShare, describeCoverage } from '#management/model/data/key-ranks.ts';
import type { RankedKey } from '#management/model/data/views.ts';
import { size } from '#management/model/units.ts';
import { CollapsedText } from './excerpt.tsx';
import { Session } from './session.tsx';
import { UnreadMembers } from './unread.tsx';

export function TopKeysTab({ id }: TabProps): ReactNode {
  return (
    <Session id={id}>
      {(scope) => (
        // The results of one user or database must not stay visible after a switch.
        <Stack key={`${scope.user}/${scope.database}`}>
          <Hottest scope={scope} />
          <Largest scope={scope} />
        </Stack>
      )}
    </Session>
  );
}

function Hottest({ scope }: { scope: DataScope }): ReactNode {
  const { data, error, isPending, mutate } = useWrite('hotKeys');
  return (
    <>
      <Trigger label="Measure hot keys" isPending={isPending} onClick={() => mutate(scope)}>
        Times every command on all data members for a few seconds.
      </Trigger>
      <ErrorAlert error={error} />
      {data && <UnreadMembers unread={data.unread} />}
      {data?.byCpu.length === 0 && (
        <Empty title="No hot keys">No command used a key that this user may read.</Empty>
      )}
      {data && <Keys label="Keys by CPU time" heading="CPU" keys={data.byCpu} format={cpuShare} />}
      {data && (
        <Keys label="Keys by traffic" heading="Network" keys={data.byNetwork} format={byteRate} />
      )}
    </>
  );
}

function Largest({ scope }: { scope: DataScope }): ReactNode {
  const { data, error, isPending, mutate } = useWrite('largeKeys');
  return (
    <>
      <Trigger label="Find large keys" isPending={isPending} onClick={() => mutate(scope)}>
        {data ? describeCoverage(data) : 'Scans all shards for a limited time.'}
      </Trigger>
      <ErrorAlert error={error} />
      {data && <UnreadMembers unread={data.unread} />}
      {data && <Keys label="Keys by memory" heading="Memory" keys={data.keys} format={size} />}
    </>
  );
}

interface TriggerProps {
  readonly label: string;
  readonly isPending: boolean;
  readonly onClick: () => void;
  readonly children: ReactNode;
}

function Trigger({ label, isPending, onClick, children }: TriggerProps): ReactNode {
  return (
    <Group gap="sm">
      <Button variant="default" loading={isPending} onClick={onClick}>
        {label}
      </Button>
      <Text c="dimmed" size="sm">
        {children}
      </Text>
    </Group>
  );
}

interface KeysProps {
  readonly label: string;
  readonly heading: string;
  readonly keys: readonly RankedKey[];
  readonly format: (amount: number) => string;
}

function Keys({ label, heading, keys, format }: KeysProps): ReactNode {
  if (keys.length === 0) return null;
  return (
    <DataTable
      label={label}
      rows={keys}
      columns={{
        [heading]: ({ amount }) => format(amount),
        Shard: ({ shard }) => shard,
        Key: ({ name }) => (
          <Box miw={240} className="user-text">
            <CollapsedText {...name} />
          </Box>
        ),
      }}
    />
  );
}
