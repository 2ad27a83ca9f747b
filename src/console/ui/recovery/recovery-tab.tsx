/** The tab for point-in-time recovery: the state of the archive, and the search for a time to restore. */
import { Group } from '@mantine/core';
import type { ReactNode } from 'react';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { Empty } from '#console/ui/components/states.tsx';
import { RestoreToTimeAction } from '#console/ui/resources/actions.tsx';
import { ArchiveSummary } from './archive-summary.tsx';
import { HistorySearch } from './history-search.tsx';

export function RecoveryTab({ id, cluster }: TabProps): ReactNode {
  const archive = cluster.pointInTimeRecovery;
  if (archive === null) {
    return (
      <Empty title="Point-in-time recovery is off">
        To make every second restorable from now on, choose Edit and open Point-in-time recovery.
      </Empty>
    );
  }
  return (
    <>
      <ArchiveSummary archive={archive} />
      <Group>
        <RestoreToTimeAction id={id}>Restore to a time</RestoreToTimeAction>
      </Group>
      <HistorySearch id={id} />
    </>
  );
}
