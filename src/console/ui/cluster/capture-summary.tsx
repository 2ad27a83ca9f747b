/** Shows the backlog of each stream and outbox of a cluster's change captures. */
import { Stack, Title } from '@mantine/core';
import type { ReactNode } from 'react';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { CAPTURE_HEADINGS, captureRows, type CapturesView } from '#management/model/captures.ts';

const COLUMNS = Object.fromEntries(
  CAPTURE_HEADINGS.map((heading, at) => [heading, (row: readonly string[]) => row[at]]),
);

export function CaptureSummary({ captures }: { captures: CapturesView }): ReactNode {
  const rows = captureRows(captures);
  if (rows.length === 0) return null;
  return (
    <Stack gap="xs" component="section" aria-label="Change capture">
      <Title order={2}>Change capture</Title>
      <DataTable label="Capture backlogs" rows={rows} columns={COLUMNS} />
    </Stack>
  );
}
