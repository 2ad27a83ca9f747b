/** Searches a cluster's log archive. A search starts a backup job, so it runs only on request. */
import { Group, NumberInput, Text, TextInput, Title } from '@mantine/core';
import { useSetState } from '@mantine/hooks';
import type { ReactNode } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useDenial, useWrite } from '#console/ui/api/hooks.ts';
import { ActionButton } from '#console/ui/components/action-button.tsx';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Empty, ErrorAlert, Loading } from '#console/ui/components/states.tsx';
import { RestoreToTimeAction } from '#console/ui/resources/actions.tsx';
import { EVENT_NAMES, type HistoryView, MAX_DATABASE } from '#management/model/recovery/history.ts';

export function HistorySearch({ id }: { id: ObjectName }): ReactNode {
  const [query, setQuery] = useSetState({ key: '', database: 0, since: '1h', until: '' });
  const denial = useDenial('history', { namespace: id.namespace });
  const search = useWrite('history');
  const field = (
    name: 'key' | 'since' | 'until',
    label: string,
    placeholder: string,
  ): ReactNode => (
    <TextInput
      label={label}
      placeholder={placeholder}
      flex="1 1 13rem"
      value={query[name]}
      onChange={({ target }) => setQuery({ [name]: target.value })}
    />
  );
  return (
    <>
      <Title order={2} size="h4" mt="sm">
        History
      </Title>
      <form
        autoComplete="off"
        spellCheck={false}
        onSubmit={(event) => {
          event.preventDefault();
          if (denial === null && !search.isPending) search.mutate({ ...id, ...query });
        }}
      >
        <Group align="flex-end" gap="xs">
          {field('key', 'Key', 'Optional')}
          <NumberInput
            label="Database"
            w={90}
            min={0}
            max={MAX_DATABASE}
            allowDecimal={false}
            disabled={query.key === ''}
            value={query.database}
            onChange={(value) => setQuery({ database: Number(value) })}
          />
          {field('since', 'Since', 'Start of the archive')}
          {field('until', 'Until', 'End of the archive')}
          <ActionButton type="submit" variant="filled" denial={denial}>
            Search history
          </ActionButton>
        </Group>
        <Text size="xs" c="dimmed" mt={6}>
          Without a key, the search lists flushes and mass deletions. Enter times as
          2026-03-01T14:30:00Z, or as an age such as 10m.
        </Text>
      </form>
      <ErrorAlert error={search.error} />
      {search.isPending && <Loading />}
      {search.isSuccess && <Events id={id} history={search.data} />}
    </>
  );
}

function Events({ id, history }: { id: ObjectName; history: HistoryView }): ReactNode {
  if (history.events.length === 0) {
    return (
      <Empty title="No events found">
        Search a longer period. The most recent writes may not be archived yet.
      </Empty>
    );
  }
  return (
    <>
      <DataTable
        label="History"
        rows={history.events.toReversed()}
        columns={{
          Time: ({ time }) => time,
          Event: ({ type }) => EVENT_NAMES[type],
          Detail: ({ detail }) => detail,
          Shard: ({ shard }) => shard,
          Index: ({ index }) => index,
          Action: ({ time, before }) =>
            before === null ? (
              'Not restorable'
            ) : (
              <RestoreToTimeAction
                id={id}
                time={before}
                size="compact-sm"
                aria-label={`Restore to before ${time}`}
              >
                Restore to before
              </RestoreToTimeAction>
            ),
        }}
      />
      {history.warning !== undefined && (
        <Text size="sm" role="alert">
          Warning: {history.warning}
        </Text>
      )}
      {history.isTruncated && (
        <Text size="sm" c="dimmed">
          Older events are omitted. Set Until to see them.
        </Text>
      )}
    </>
  );
}
