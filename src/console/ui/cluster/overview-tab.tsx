/** The overview of a cluster: its load, and the map of its slots, shards and members. */
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Empty } from '#console/ui/components/states.tsx';
import { isFollowing } from '#management/model/following.ts';
import { CaptureSummary } from './capture-summary.tsx';
import { FollowSummary } from './follow-summary.tsx';
import { LoadCharts } from './load-charts.tsx';
import { ShardMap } from './shard-map.tsx';
import type { TabProps } from './tab.ts';

export function OverviewTab({ id, cluster }: TabProps): ReactNode {
  const following = cluster.follow && <FollowSummary follow={cluster.follow} />;
  if (cluster.shards.length === 0) {
    return (
      following ?? (
        <Empty title="No members yet">The shards appear here when their members start.</Empty>
      )
    );
  }
  return (
    <>
      {isFollowing(cluster.follow) && following}
      <LoadCharts id={id} />
      <ShardMap id={id} cluster={cluster} />
      <CaptureSummary captures={cluster.changeCaptures} />
      {!isFollowing(cluster.follow) && following}
      {cluster.hidden.map((line) => (
        <Text key={line} size="sm" c="dimmed" className="user-text">
          Not shown: {line}
        </Text>
      ))}
    </>
  );
}
