/** The page of one cluster: its health and actions, and one tab for each topic. */
import { Stack, Tabs } from '@mantine/core';
import type { ReactNode } from 'react';
import { useLocation } from 'wouter';
import type { ClusterDetail } from '#console/protocol/clusters.ts';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { Findings, HealthBadge } from '#console/ui/clusters/health.tsx';
import { Page } from '#console/ui/components/page.tsx';
import { Loaded } from '#console/ui/components/states.tsx';
import { IndexesTab } from '#console/ui/data/indexes-tab.tsx';
import { KeysTab } from '#console/ui/data/keys-tab.tsx';
import { PromptTab } from '#console/ui/data/prompt-tab.tsx';
import { SlowLogTab } from '#console/ui/data/slow-log-tab.tsx';
import { TopKeysTab } from '#console/ui/data/top-keys-tab.tsx';
import { RecoveryTab } from '#console/ui/recovery/recovery-tab.tsx';
import {
  BackupsTab,
  ClusterActions,
  ConfigurationTab,
  UsersTab,
} from '#console/ui/resources/cluster-parts.tsx';
import { objectPath } from '#console/ui/shell/paths.ts';
import { ConnectTab } from './connect-tab.tsx';
import { EventsTab } from './events-tab.tsx';
import { LogsTab } from './logs-tab.tsx';
import { OverviewTab } from './overview-tab.tsx';
import type { TabProps } from './tab.ts';

const POLL_MS = 1000;

const TABS: readonly { path: string; title: string; Content: (props: TabProps) => ReactNode }[] = [
  { path: 'overview', title: 'Overview', Content: OverviewTab },
  { path: 'keys', title: 'Keys', Content: KeysTab },
  { path: 'indexes', title: 'Indexes', Content: IndexesTab },
  { path: 'prompt', title: 'Prompt', Content: PromptTab },
  { path: 'slow-log', title: 'Slow log', Content: SlowLogTab },
  { path: 'top-keys', title: 'Top keys', Content: TopKeysTab },
  { path: 'events', title: 'Events', Content: EventsTab },
  { path: 'logs', title: 'Logs', Content: LogsTab },
  { path: 'connect', title: 'Connect', Content: ConnectTab },
  { path: 'users', title: 'Users', Content: UsersTab },
  { path: 'backups', title: 'Backups', Content: BackupsTab },
  { path: 'recovery', title: 'Recovery', Content: RecoveryTab },
  { path: 'configuration', title: 'Configuration', Content: ConfigurationTab },
];

export function ClusterPage({ id, tab }: { id: ObjectName; tab: string | undefined }): ReactNode {
  const query = useRead('cluster', id, POLL_MS);
  const [, navigate] = useLocation();
  const current: ClusterDetail | null = query.isSuccess ? query.data : null;
  const { path, Content } = TABS.find((one) => one.path === tab) ?? TABS[0];
  return (
    <Page
      title={id.name}
      badge={current && <HealthBadge cluster={current} />}
      description={current?.endpoint}
      actions={current && <ClusterActions id={id} />}
    >
      <Loaded query={query}>
        {(cluster) => (
          <>
            <Findings cluster={cluster} />
            <Tabs
              value={path}
              onChange={(next) => navigate(objectPath('MemoryCluster', id, next ?? ''))}
            >
              <Tabs.List mb="md">
                {TABS.map((one) => (
                  <Tabs.Tab key={one.path} value={one.path}>
                    {one.title}
                  </Tabs.Tab>
                ))}
              </Tabs.List>
              <Tabs.Panel value={path}>
                <Stack>
                  <Content id={id} cluster={cluster} />
                </Stack>
              </Tabs.Panel>
            </Tabs>
          </>
        )}
      </Loaded>
    </Page>
  );
}
