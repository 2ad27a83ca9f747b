/** Shows the latest log lines of a shard or a member, newest first. */
import { Badge, Group, NativeSelect, Paper, Switch, Text, TextInput } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { Paged } from '#console/ui/components/paged.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import { type LogLine, type LogParts, partsOf } from '#management/model/log.ts';
import { useClusterDenial } from './operations.tsx';
import type { TabProps } from './tab.ts';

const POLL_MS = 3000;
const PAGE_LINES = 30;
const COLORS = { good: 'gray', warn: 'yellow', bad: 'red' };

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
        {(lines) => <LogLines lines={lines.filter(matches).reverse()} />}
      </Loaded>
    </>
  );
}

function LogLines({ lines }: { lines: readonly LogLine[] }): ReactNode {
  if (lines.length === 0) return <Empty title="No matching log lines" />;
  return (
    <Paged items={lines} pageSize={PAGE_LINES}>
      {(page) => (
        <Paper px="md" py="xs">
          {page.map(({ time, member, raw, fields }, at) => (
            <Text key={at} className="user-text" ff="monospace" size="xs" py={3}>
              <Text span inherit c="dimmed">{`${time} ${member} `}</Text>
              {fields === null ? raw : <Message {...partsOf(fields)} />}
            </Text>
          ))}
        </Paper>
      )}
    </Paged>
  );
}

function Message({ level, severity, message, details, stack }: LogParts): ReactNode {
  return (
    <>
      <Badge component="span" color={COLORS[severity]}>
        {level}
      </Badge>{' '}
      <b>{message}</b>
      {details.map(([name, value]) => ` ${name}=${value}`).join('')}
      {stack && `\n${stack}`}
    </>
  );
}
