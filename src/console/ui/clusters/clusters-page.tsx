/** Lists the clusters, with the unhealthy ones first. */
import { Anchor, Group, Paper, Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { ClusterSummary } from '#console/protocol/clusters.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { countOf } from '#console/ui/components/format.tsx';
import { Page } from '#console/ui/components/page.tsx';
import { Paged } from '#console/ui/components/paged.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import { CreateAction } from '#console/ui/resources/actions.tsx';
import { objectPath } from '#console/ui/shell/paths.ts';
import { Findings, HealthBadge } from './health.tsx';

const PAGE_CLUSTERS = 25;

export function ClustersPage({
  namespace,
  createIn,
}: {
  namespace: string;
  createIn: string;
}): ReactNode {
  const query = useRead('clusters', { namespace });
  const all = query.isSuccess ? query.data : [];
  const healthy = all.filter((cluster) => cluster.healthy).length;
  return (
    <Page
      title="Clusters"
      description={all.length > 0 && `${healthy} of ${all.length} healthy`}
      actions={<CreateAction kind="MemoryCluster" namespace={createIn} />}
    >
      <Loaded query={query}>
        {(clusters) =>
          clusters.length === 0 ? (
            <Empty title="No clusters yet">
              A cluster is a durable, Redis-compatible database. Choose Create cluster to start one.
            </Empty>
          ) : (
            <Paged items={clusters} pageSize={PAGE_CLUSTERS}>
              {(page) =>
                page.map((one) => (
                  <ClusterCard
                    key={`${one.namespace}/${one.name}`}
                    cluster={one}
                    showsNamespace={namespace === ''}
                  />
                ))
              }
            </Paged>
          )
        }
      </Loaded>
    </Page>
  );
}

function ClusterCard({
  cluster,
  showsNamespace,
}: {
  cluster: ClusterSummary;
  showsNamespace: boolean;
}): ReactNode {
  const { name, namespace, shardCount, memberCount, endpoint } = cluster;
  return (
    <Paper p="md" component="article" aria-label={name}>
      <Stack gap="xs">
        <Group gap="sm">
          <Anchor component={Link} href={objectPath('MemoryCluster', cluster)} fw={600} size="lg">
            {showsNamespace ? `${namespace}/${name}` : name}
          </Anchor>
          <HealthBadge cluster={cluster} />
          <Text c="dimmed" size="sm" mr="auto">
            {countOf(shardCount, 'shard')}, {countOf(memberCount, 'member')}
          </Text>
          <Text c="dimmed" size="sm" ff="monospace" className="user-text">
            {endpoint}
          </Text>
        </Group>
        <Findings cluster={cluster} />
      </Stack>
    </Paper>
  );
}
