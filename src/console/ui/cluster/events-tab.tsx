/** Lists the events of a cluster and its members. */
import { Badge } from '@mantine/core';
import type { ReactNode } from 'react';
import { useRead } from '#console/ui/api/hooks.ts';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Age } from '#console/ui/components/format.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import type { TabProps } from './tab.ts';

export function EventsTab({ id }: TabProps): ReactNode {
  return (
    <Loaded query={useRead('events', id)}>
      {(events) =>
        events.length === 0 ? (
          <Empty title="No recent events">Failovers, changes and backups appear here.</Empty>
        ) : (
          <DataTable
            label="Events"
            rows={events}
            columns={{
              Time: ({ time }) => <Age time={time} />,
              Reason: ({ type, reason }) => (
                <Badge color={type === 'Warning' ? 'yellow' : 'gray'} title={type}>
                  {reason}
                </Badge>
              ),
              Object: ({ about }) => about,
              Message: ({ message }) => <span className="user-text">{message}</span>,
            }}
          />
        )
      }
    </Loaded>
  );
}
