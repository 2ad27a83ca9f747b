/** Shows the latest log lines of a shard or a member, newest first. */
import { Badge, Group, NativeSelect, Switch, Text, TextInput } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import { stringAt } from '#kube/object.ts';
import type { LogLine } from '#management/model/log.ts';
import { useClusterDenial } from './operations.tsx';
import type { TabProps } from './tab.ts';

const POLL_MS = 3000;
/** Fields that have their own column, or that are the same in every line. */
const OMITTED_FIELDS = new Set(['time', 'level', 'msg', 'member', 'shard', 'cluster']);
const LEVEL_COLORS = new Map([
  ['warn', 'yellow'],
  ['error', 'red'],
  ['fatal', 'red'],
]);

export function LogsTab({ id, cluster }: TabProps): ReactNode {
  const denial = useClusterDenial('logs', id);
  const sources = cluster.shards.flatMap(({ name, members }) => [
    { value: name, label: `Shard ${name}` },
    ...members.map((member) => ({ value: member.name, label: member.name })),
  ]);
  if (denial !== null) return <Empty title="Logs are unavailable">{denial}</Empty>;
  if (sources.length === 0) return <Empty title="No members yet" />;
  return <Logs id={id} sources={sources} />;
}

function Logs({
  id,
  sources,
}: {
  id: ObjectName;
  sources: { value: string; label: string }[];
}): ReactNode {
  const [source, setSource] = useState(sources[0].value);
  const [filter, setFilter] = useState('');
  const [follows, setFollows] = useState(true);
  const query = useRead('logs', { ...id, source }, follows && POLL_MS);
  const matches = ({ raw }: LogLine): boolean => raw.toLowerCase().includes(filter.toLowerCase());
  return (
    <>
      <Group align="flex-end">
        <NativeSelect
          label="Source"
          data={sources}
          value={source}
          onChange={(event) => setSource(event.currentTarget.value)}
        />
        <TextInput
          label="Containing"
          value={filter}
          onChange={(event) => setFilter(event.currentTarget.value)}
        />
        <Switch label="Follow" mb={8} checked={follows} onChange={() => setFollows(!follows)} />
      </Group>
      <Loaded query={query}>
        {(lines) => <LogTable lines={lines.filter(matches).reverse()} />}
      </Loaded>
    </>
  );
}

function detailsOf({ fields }: LogLine): string {
  return Object.entries(fields ?? {})
    .filter(([name]) => !OMITTED_FIELDS.has(name))
    .map(([name, value]) => ` ${name}=${JSON.stringify(value)}`)
    .join('');
}

function LogTable({ lines }: { lines: readonly LogLine[] }): ReactNode {
  if (lines.length === 0) return <Empty title="No matching log lines" />;
  return (
    <DataTable
      label="Log lines"
      rows={lines}
      columns={{
        Time: ({ time }) => time && <time title={time}>{new Date(time).toLocaleString()}</time>,
        Member: ({ member }) => member,
        Level: ({ fields }) => {
          const level = stringAt(fields, 'level');
          return level && <Badge color={LEVEL_COLORS.get(level) ?? 'gray'}>{level}</Badge>;
        },
        Message: (line) => (
          <Text className="user-text" size="sm" miw={300}>
            {line.fields === null ? line.raw : stringAt(line.fields, 'msg')}
            <Text span c="dimmed" ff="monospace" size="xs">
              {detailsOf(line)}
            </Text>
          </Text>
        ),
      }}
    />
  );
}
