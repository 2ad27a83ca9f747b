/** The charts of a cluster's throughput, latency, memory and disks. */
import { Paper, SimpleGrid, Text, Title } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { countOf } from '#console/ui/components/format.tsx';
import { Empty, Loaded } from '#console/ui/components/states.tsx';
import type { ChartPoint } from '#management/model/chart-point.ts';
import { size } from '#management/model/units.ts';
import { type Series, TimeChart } from './time-chart.tsx';

const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

function duration(ms: number): string {
  if (ms >= 1000) return `${COMPACT.format(ms / 1000)} s`;
  return ms > 0 && ms < 0.1 ? `${COMPACT.format(ms * 1000)} µs` : `${COMPACT.format(ms)} ms`;
}

interface Chart extends Series {
  readonly title: string;
  /** Describes related values. A false part is omitted. */
  readonly details: (point: ChartPoint) => readonly (string | false)[];
}

const CHARTS: readonly Chart[] = [
  {
    title: 'Throughput',
    field: 'commandsPerSecond',
    format: (rate) => `${COMPACT.format(rate)}/s`,
    details: ({ connections }) => [
      connections !== null && `commands from ${countOf(connections, 'connection')}`,
    ],
  },
  {
    title: 'Write latency',
    field: 'commitMs',
    format: duration,
    details: ({ commitMs, commandMs }) => [
      commitMs === null ? 'no writes' : 'mean',
      commandMs !== null && `execution ${duration(commandMs)}`,
    ],
  },
  {
    title: 'Memory',
    field: 'memoryBytes',
    format: size,
    details: ({ maxmemoryBytes, keys }) => [
      maxmemoryBytes !== null && maxmemoryBytes > 0 && `of ${size(maxmemoryBytes)}`,
      keys !== null && countOf(keys, 'key'),
    ],
  },
  {
    title: 'Fullest disk',
    field: 'diskUsedPercent',
    format: (percent) => `${COMPACT.format(percent)}%`,
    details: ({ syncMs }) => ['used', syncMs !== null && `slowest sync ${duration(syncMs)}`],
  },
];

export function LoadCharts({ id }: { id: ObjectName }): ReactNode {
  return (
    <Loaded query={useRead('charts', id)}>
      {({ points, hidden }) =>
        points.length === 0 ? (
          <Empty title="No metrics">
            {hidden.at(0) ?? 'The charts appear after the metrics of the members have been read.'}
          </Empty>
        ) : (
          <SimpleGrid cols={{ base: 1, xs: 2, lg: 4 }}>
            {CHARTS.map((chart) => (
              <ChartCard key={chart.field} chart={chart} points={points} />
            ))}
          </SimpleGrid>
        )
      }
    </Loaded>
  );
}

function ChartCard({ chart, points }: { chart: Chart; points: readonly ChartPoint[] }): ReactNode {
  const [hovered, setHovered] = useState<number | null>(null);
  const point = points.at(hovered ?? -1) ?? points[0];
  const value = point[chart.field];
  return (
    <Paper p="sm" component="section" aria-label={chart.title}>
      <Title order={2} fz="sm" c="dimmed">
        {chart.title}
        {hovered !== null && ` at ${new Date(point.timeMs).toLocaleTimeString()}`}
      </Title>
      <Text fz="xl" fw={600}>
        {value === null ? '–' : chart.format(value)}
      </Text>
      <Text size="xs" c="dimmed" mih="1lh">
        {chart.details(point).filter(Boolean).join(', ')}
      </Text>
      <TimeChart series={chart} points={points} onHover={setHovered} />
    </Paper>
  );
}
