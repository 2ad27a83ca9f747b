/** Shows the health of a cluster, with the cause and the remedy of each problem. */
import { Alert, Badge, Loader, Text } from '@mantine/core';
import { ExclamationTriangleIcon, InfoCircledIcon } from '@radix-ui/react-icons';
import type { ReactNode } from 'react';
import type { ClusterSummary } from '#console/protocol/clusters.ts';
import type { Finding } from '#management/model/cluster.ts';
import { isFollowing } from '#management/model/following.ts';

type Health = Omit<ClusterSummary, 'shardCount' | 'memberCount'>;

/** The phases in which a cluster is not expected to serve clients. */
const INACTIVE_PHASES: Readonly<Record<string, string>> = {
  '': 'Pending',
  creating: 'Creating',
  deleting: 'Deleting',
};

/** True if a change is in progress, and the only findings concern members, which a change starts and stops. */
function isUpdating({ underWay, problems }: Health): boolean {
  return underWay.length > 0 && problems.every(({ reason }) => reason === 'VoterMissing');
}

export function HealthBadge({ cluster }: { cluster: Health }): ReactNode {
  return (
    <>
      <StateBadge cluster={cluster} />
      {isFollowing(cluster.follow) && <Badge color="gray">Read-only</Badge>}
    </>
  );
}

function StateBadge({ cluster }: { cluster: Health }): ReactNode {
  if (cluster.suspended) return <Badge color="gray">Suspended</Badge>;
  if (cluster.phase in INACTIVE_PHASES) return <Badge>{INACTIVE_PHASES[cluster.phase]}</Badge>;
  if (isUpdating(cluster))
    return <Badge color={cluster.healthy ? undefined : 'yellow'}>Updating</Badge>;
  return cluster.healthy ? (
    <Badge color="teal">Healthy</Badge>
  ) : (
    <Badge color="red">Needs attention</Badge>
  );
}

export function Findings({ cluster }: { cluster: Health }): ReactNode {
  const { healthy, problems, underWay, advice, name, summary } = cluster;
  const isExpected = cluster.suspended || cluster.phase in INACTIVE_PHASES || isUpdating(cluster);
  const color = isExpected ? 'yellow' : 'red';
  return (
    <>
      {!healthy && problems.length === 0 && (
        <Alert color={color} p="sm">
          {name} {summary}
        </Alert>
      )}
      {problems.map((finding, at) => (
        <FindingAlert key={at} finding={finding} color={color} />
      ))}
      {underWay.map((line, at) => (
        <Alert key={at} role="status" p="sm" icon={<Loader size={14} />} className="user-text">
          {line}
        </Alert>
      ))}
      {advice.map((finding, at) => (
        <FindingAlert key={at} finding={finding} color="yellow" />
      ))}
    </>
  );
}

export function FindingAlert({
  finding,
  color,
}: {
  finding: Finding;
  color: 'red' | 'yellow';
}): ReactNode {
  const icon = color === 'red' ? <ExclamationTriangleIcon /> : <InfoCircledIcon />;
  return (
    <Alert color={color} icon={icon} p="sm" title={finding.reason} className="user-text">
      <Text size="sm">{finding.message}</Text>
      {finding.remedy !== '' && (
        <Text size="sm" mt={4}>
          <b>Remedy: </b>
          {finding.remedy}
        </Text>
      )}
    </Alert>
  );
}
