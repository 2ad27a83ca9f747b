/** Shows one key: its properties, and its value a page at a time. */
import { Button, Group, Paper, Stack, Text, TextInput, Title } from '@mantine/core';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { call } from '#console/ui/api/call.ts';
import { ActionButton } from '#console/ui/components/action-button.tsx';
import { countOf } from '#console/ui/components/format.tsx';
import { Loaded } from '#console/ui/components/states.tsx';
import { KEY_TYPES, type KeyView, type Cursor } from '#management/model/data/views.ts';
import { duration, size } from '#management/model/units.ts';
import { CollapsedText, Remark } from './excerpt.tsx';
import { Properties } from './properties.tsx';
import { Value } from './value.tsx';

const DENIED = <Remark>not permitted</Remark>;

export function KeyPanel({ scope, name }: { scope: DataScope; name: string }): ReactNode {
  const [cursors, setCursors] = useState<readonly Cursor[]>([]);
  const [path, setPath] = useState('');
  const input = { ...scope, key: name, path, cursor: cursors.at(-1) ?? null };
  const query = useQuery({
    queryKey: ['readKey', input],
    queryFn: ({ signal }) => call('readKey', input, signal),
    // The controls keep the focus while the next page loads.
    placeholderData: keepPreviousData,
  });
  const refresh = (): void => (cursors.length > 0 ? setCursors([]) : void query.refetch());
  return (
    <Paper component="section" aria-label="Value" aria-busy={query.isFetching} p="md">
      <Stack gap="sm" opacity={query.isPlaceholderData ? 0.6 : 1}>
        <Group justify="space-between" align="flex-start" wrap="nowrap">
          <Title order={2}>
            <CollapsedText text={name} />
          </Title>
          <Button variant="default" size="compact-sm" flex="none" onClick={refresh}>
            Refresh
          </Button>
        </Group>
        <Loaded query={query}>
          {({ view }) =>
            view === null ? (
              <Text size="sm" c="dimmed">
                The key does not exist. It may have expired or been deleted.
              </Text>
            ) : (
              <>
                <Properties values={propertiesOf(view)} />
                {view.type === 'ReJSON-RL' && <PathForm path={path} onSubmit={setPath} />}
                <Value content={view.content} page={cursors.length} />
                <Pager
                  cursors={cursors}
                  next={view.next}
                  onChange={(next) => {
                    if (!query.isPlaceholderData) setCursors(next);
                  }}
                />
              </>
            )
          }
        </Loaded>
      </Stack>
    </Paper>
  );
}

function propertiesOf({
  type,
  length,
  memoryBytes,
  ttlMs,
  shard,
}: KeyView): Record<string, ReactNode> {
  const unit = type === 'string' ? 'byte' : 'element';
  return {
    Type: KEY_TYPES[type],
    ...(type !== 'ReJSON-RL' && { Length: length === null ? DENIED : countOf(length, unit) }),
    Memory: memoryBytes === null ? DENIED : size(memoryBytes),
    TTL: ttlMs === null ? DENIED : formatTtl(ttlMs),
    Shard: shard,
  };
}

function formatTtl(ttlMs: number): string {
  return ttlMs < 0 ? 'No expiry' : duration(Math.ceil(ttlMs / 1000));
}

function PathForm({
  path,
  onSubmit,
}: {
  path: string;
  onSubmit: (path: string) => void;
}): ReactNode {
  const [typed, setTyped] = useState(path);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(typed);
      }}
    >
      <Group gap="xs">
        <TextInput
          aria-label="JSON path"
          placeholder="Path, such as $.items[0:10]"
          size="xs"
          flex={1}
          value={typed}
          onChange={(event) => setTyped(event.currentTarget.value)}
          spellCheck={false}
        />
        <Button type="submit" variant="default" size="xs">
          Show
        </Button>
      </Group>
    </form>
  );
}

interface PagerProps {
  /** The cursors of the second page up to the current page. */
  readonly cursors: readonly Cursor[];
  readonly next: Cursor | null;
  readonly onChange: (cursors: readonly Cursor[]) => void;
}

function Pager({ cursors, next, onChange }: PagerProps): ReactNode {
  if (cursors.length === 0 && next === null) return null;
  return (
    <Group gap="xs">
      <Text role="status" size="sm" c="dimmed" flex={1}>
        Page {cursors.length + 1}
      </Text>
      <ActionButton
        size="compact-sm"
        denial={cursors.length === 0 ? 'This is the first page' : null}
        onClick={() => onChange(cursors.slice(0, -1))}
      >
        Previous
      </ActionButton>
      <ActionButton
        size="compact-sm"
        denial={next === null ? 'This is the last page' : null}
        onClick={() => onChange(cursors.concat(next ?? []))}
      >
        Next
      </ActionButton>
    </Group>
  );
}
