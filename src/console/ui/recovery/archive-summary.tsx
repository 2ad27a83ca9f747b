/** Shows the restorable window of a log archive, its lag and its gaps. */
import { Paper } from '@mantine/core';
import type { ReactNode } from 'react';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Age } from '#console/ui/components/format.tsx';
import { Properties } from '#console/ui/data/properties.tsx';
import type { ArchiveView } from '#management/model/recovery/archive.ts';
import { duration } from '#management/model/units.ts';

export function ArchiveSummary({ archive }: { archive: ArchiveView }): ReactNode {
  const { lagSeconds, gaps, observedAt } = archive;
  return (
    <>
      <Paper p="md">
        <Properties
          values={{
            'Restorable from': archive.window?.from ?? 'No time yet',
            ...(archive.window && { 'Restorable to': archive.window.to }),
            Lag: lagSeconds === null ? 'Unknown' : duration(lagSeconds),
            Gaps: gaps.length || 'None',
            ...(observedAt !== null && { Updated: <Age time={observedAt} /> }),
          }}
        />
      </Paper>
      {gaps.length > 0 && (
        <DataTable
          label="Gaps"
          rows={gaps}
          columns={{
            'Not restorable from': ({ from }) => from,
            To: ({ to }) => to ?? 'The next base backup',
            Shard: ({ shard }) => shard,
            Reason: ({ reason }) => reason,
          }}
        />
      )}
    </>
  );
}
