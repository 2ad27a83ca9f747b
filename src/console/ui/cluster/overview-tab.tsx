/** The overview of a cluster: its load, and the map of its slots, shards and members. */
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Empty } from '#console/ui/components/states.tsx';
import { LoadCharts } from './load-charts.tsx';
import { ShardMap } from './shard-map.tsx';
import type { TabProps } from './tab.ts';

export function OverviewTab({ id, cluster }: TabProps): ReactNode {
  if (cluster.shards.length === 0) {
    return <Empty title="No members yet">The shards appear here when their members start.</Empty>;
  }
  return (
    <>
      <LoadCharts id={id} />
      <ShardMap id={id} cluster={cluster} />
      {cluster.hidden.map((line) => (
        <Text key={line} size="sm" c="dimmed" className="user-text">
          Not shown: {line}
        </Text>
      ))}
    </>
  );
}
