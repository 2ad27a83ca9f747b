/** Collects the metrics of change capture. A member has series only for the captures that it runs as primary. */
import { printable } from '#base/printable.ts';
import type { MetricsSample, Series } from '#monitoring/metrics/metrics.ts';
import type { CaptureStatus, StreamStatus } from '#protocol/capture/status.ts';

type CaptureMetrics = Pick<MetricsSample, Extract<keyof MetricsSample, `capture${string}`>>;

const STATES: readonly StreamStatus['state'][] = ['starting', 'open', 'full', 'gap'];
/** Clients can create groups with names of any length and content. */
const MAX_GROUP_LENGTH = 64;

export function captureMetrics(reports: readonly CaptureStatus[]): CaptureMetrics {
  const running = reports.filter(({ state }) => state === 'capturing');
  const streams = running.flatMap(({ definition, streams: owned }) =>
    owned.map((stream) => ({
      stream,
      labels: { capture: definition.name, partition: String(stream.partition) },
    })),
  );
  const byCapture = (valueOf: (report: CaptureStatus) => number): Series[] =>
    running.map((one) => ({ labels: { capture: one.definition.name }, value: valueOf(one) }));
  const byStream = (valueOf: (stream: StreamStatus) => number): Series[] =>
    streams.map(({ stream, labels }) => ({ labels, value: valueOf(stream) }));
  return {
    captureEventsTotal: byCapture((one) => one.events),
    captureRefusedWritesTotal: byCapture((one) => one.refusedWrites),
    captureOutboxEvents: byCapture((one) => one.outboxEvents),
    captureOutboxBytes: byCapture((one) => one.outboxBytes),
    captureOutboxCapacityBytes: byCapture((one) => one.outboxCapacityBytes),
    captureBacklogEvents: byStream((one) => one.backlogEvents),
    captureBacklogBytes: byStream((one) => one.backlogBytes),
    captureBacklogAgeSeconds: byStream((one) => one.backlogAgeMs / 1000),
    captureCapacityBytes: byStream((one) => one.capacityBytes),
    captureCapacityLastsSeconds: streams.flatMap(({ stream: { lastsMs }, labels }) =>
      lastsMs === undefined ? [] : [{ labels, value: lastsMs / 1000 }],
    ),
    captureGapsTotal: byStream((one) => one.gaps),
    captureStreamState: streams.flatMap(({ stream, labels }) =>
      STATES.map((state) => ({
        labels: { ...labels, state },
        value: state === stream.state ? 1 : 0,
      })),
    ),
    captureSlowestGroup: streams.flatMap(({ stream: { slowestGroup }, labels }) => {
      const group = printable(slowestGroup.slice(0, MAX_GROUP_LENGTH).toWellFormed());
      return group === '' ? [] : [{ labels: { ...labels, group }, value: 1 }];
    }),
  };
}
