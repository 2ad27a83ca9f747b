/** Aggregates the one-minute points of members into CloudWatch statistics. A period without a point has no entry. */
import type { MetricPoint } from '#protocol/admin/metric-history.ts';
import { invalidValue } from '#gateway/protocol/fault.ts';

const STATISTICS = ['SampleCount', 'Average', 'Sum', 'Minimum', 'Maximum'] as const;
export type Statistic = (typeof STATISTICS)[number];
export type Summary = Readonly<Record<Statistic, number>>;

/** A time range in Unix seconds, divided into periods. The start is a whole minute, and the end is exclusive. */
export interface Periods {
  readonly start: number;
  readonly end: number;
  readonly periodSeconds: number;
}

export function periodsOf(startTime: Date, endTime: Date, periodSeconds: number): Periods {
  if (startTime >= endTime) throw invalidValue('StartTime must be before EndTime');
  if (periodSeconds < 60 || periodSeconds % 60 !== 0) {
    throw invalidValue('Period must be a multiple of 60');
  }
  const start = Math.max(0, Math.floor(startTime.getTime() / 60_000) * 60);
  return { start, end: Math.max(0, Math.ceil(endTime.getTime() / 1000)), periodSeconds };
}

export function checkStatistic(name: string): Statistic {
  const statistic = STATISTICS.find((known) => known === name);
  if (statistic !== undefined) return statistic;
  throw invalidValue(`Holdfast does not compute ${name}: use one of ${STATISTICS.join(', ')}`);
}

/** Adds points to `summaries`, whose keys are the start times of periods. */
export function addPoints(
  summaries: Map<number, Summary>,
  { start, periodSeconds }: Periods,
  points: readonly MetricPoint[],
): void {
  for (const [seconds, value] of points) {
    const period = seconds - ((seconds - start) % periodSeconds);
    const {
      SampleCount = 0,
      Sum = 0,
      Minimum = value,
      Maximum = value,
    } = summaries.get(period) ?? {};
    summaries.set(period, {
      SampleCount: SampleCount + 1,
      Sum: Sum + value,
      Average: (Sum + value) / (SampleCount + 1),
      Minimum: Math.min(Minimum, value),
      Maximum: Math.max(Maximum, value),
    });
  }
}
