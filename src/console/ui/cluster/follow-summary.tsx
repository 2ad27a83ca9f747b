/** Shows the source that a cluster follows, its progress or lag, and the writes that it may lack. */
import { Paper, Stack, Text, Title } from '@mantine/core';
import type { ReactNode } from 'react';
import { FindingAlert } from '#console/ui/clusters/health.tsx';
import { DataTable } from '#console/ui/components/data-table.tsx';
import { Age } from '#console/ui/components/format.tsx';
import { Properties } from '#console/ui/data/properties.tsx';
import {
  describeLoss,
  type FollowView,
  mayLackWrites,
  PHASE_DESCRIPTIONS,
} from '#management/model/following.ts';
import { duration } from '#management/model/units.ts';

export function FollowSummary({ follow }: { follow: FollowView }): ReactNode {
  return (
    <Paper p="md" component="section" aria-label="Following" className="user-text">
      <Stack gap="xs">
        <Title order={2}>Following</Title>
        <Properties values={propertiesOf(follow)} />
        {follow.findings.map(({ severity, code, message }, at) => (
          <FindingAlert
            key={at}
            finding={{ condition: 'Following', reason: code, message, remedy: '' }}
            color={severity === 'error' ? 'red' : 'yellow'}
          />
        ))}
        {mayLackWrites(follow) && <LossReport follow={follow} />}
      </Stack>
    </Paper>
  );
}

function propertiesOf(follow: FollowView): Record<string, ReactNode> {
  const { phase, progressPercentage, lagSeconds, observedAt, request, promotion } = follow;
  return {
    Source: follow.source,
    State: PHASE_DESCRIPTIONS[phase],
    ...(phase === 'copying' && { Copied: `${progressPercentage ?? 0}%` }),
    ...(phase === 'following' && {
      Lag: lagSeconds === undefined ? 'Unknown' : duration(lagSeconds),
      ...(observedAt !== undefined && { Updated: <Age time={observedAt} /> }),
    }),
    ...(request?.waitingFor !== undefined && {
      [`Waiting to ${request.name}`]: request.waitingFor,
    }),
    ...(promotion && { [promotion.forced ? 'Forced promotion' : 'Promotion']: promotion.time }),
  };
}

function LossReport({ follow }: { follow: FollowView }): ReactNode {
  return (
    <>
      {describeLoss(follow).map((line) => (
        <Text key={line} size="sm">
          {line}
        </Text>
      ))}
      {follow.streams.length > 0 && (
        <DataTable
          label="Positions in the source"
          rows={follow.streams}
          columns={{
            Stream: ({ name }) => name,
            Position: ({ offset }) => offset,
            'Complete until': ({ time }) => time,
          }}
        />
      )}
    </>
  );
}
