/** Lists the search indexes with their fields, backfill progress and failures. */
import { Alert, Badge, Group, Paper, Progress, Stack, Title } from '@mantine/core';
import type { ReactNode } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { countOf } from '#console/ui/components/format.tsx';
import { Paged } from '#console/ui/components/paged.tsx';
import { Empty, ErrorAlert, Loaded } from '#console/ui/components/states.tsx';
import type { IndexDetails, IndexView } from '#management/model/data/views.ts';
import { size } from '#management/model/units.ts';
import { CollapsedText, ExcerptText } from './excerpt.tsx';
import { Properties } from './properties.tsx';
import { Session } from './session.tsx';

const POLL_MS = 5000;
const PAGE_INDEXES = 10;

export function IndexesTab({ id }: TabProps): ReactNode {
  return <Session id={id}>{(scope) => <Indexes scope={scope} />}</Session>;
}

function Indexes({ scope }: { scope: DataScope }): ReactNode {
  const query = useRead('indexes', scope, POLL_MS);
  return (
    <Loaded query={query}>
      {(indexes) =>
        indexes.length === 0 ? (
          <Empty title="No indexes">
            Create one in the Prompt tab, for example: FT.CREATE products PREFIX 1 product: SCHEMA
            name TEXT
          </Empty>
        ) : (
          <Paged items={indexes} pageSize={PAGE_INDEXES}>
            {(page) => page.map((index) => <IndexCard key={index.name} index={index} />)}
          </Paged>
        )
      }
    </Loaded>
  );
}

function IndexCard({ index }: { index: IndexView }): ReactNode {
  return (
    <Paper p="md">
      <Stack gap="sm">
        <Group gap="sm">
          <Title order={2} className="user-text">
            {index.name}
          </Title>
          {'fields' in index && <Backfill percent={index.backfillPercent} />}
        </Group>
        {'fields' in index ? (
          <Details index={index} />
        ) : (
          <ErrorAlert error={new Error(index.error)} />
        )}
      </Stack>
    </Paper>
  );
}

function Backfill({ percent }: { percent: number | null }): ReactNode {
  if (percent === null) return <Badge color="teal">Ready</Badge>;
  return (
    <>
      <Badge color="yellow">Indexing: {percent}%</Badge>
      <Progress aria-label="Indexing progress" value={percent} w={160} />
    </>
  );
}

function Details({ index }: { index: IndexDetails & { name: string } }): ReactNode {
  const { prefixes, failures } = index;
  return (
    <>
      <Properties
        values={{
          Documents: index.documents.toLocaleString('en'),
          Memory: size(index.memoryBytes),
          'Key type': index.keyType,
          Prefixes:
            prefixes.length === 0 ? 'All keys' : <CollapsedText text={prefixes.join(', ')} />,
        }}
      />
      {failures > 0 && (
        <Alert color="yellow" title={countOf(failures, 'indexing failure')}>
          Key <CollapsedText text={index.lastErrorKey} />:{' '}
          <span className="user-text">{index.lastError}</span>
        </Alert>
      )}
      <DataTable
        label={`Fields of ${index.name}`}
        rows={index.fields}
        columns={{
          Field: ({ name }) => <ExcerptText text={name} />,
          Type: ({ type }) => type,
          Source: ({ identifier }) => <ExcerptText text={identifier} />,
          Options: ({ options }) => options !== '' && <ExcerptText text={options} />,
        }}
      />
    </>
  );
}
