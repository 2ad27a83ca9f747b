import { expect, test } from 'vitest';
import { Histogram } from '#base/histogram.ts';
import type { MetricHistory } from '#protocol/admin/metric-history.ts';
import { CLOUDWATCH, CLOUDWATCH_UNITS } from '#monitoring/metrics/cloudwatch.ts';
import type { HistorySample } from '#monitoring/metrics/history-metrics.ts';
import { MetricRing } from './history.ts';
import { METRICS, type MetricRow } from '#monitoring/metrics/metrics.ts';

const START_SECONDS = 1_800_000_000;

function measured() {
  const zeros = Object.entries<MetricRow>(METRICS).map(([key, { label }]) => [key, label ? {} : 0]);
  const live = {
    ...(Object.fromEntries(zeros) as HistorySample),
    commitDurationSeconds: new Histogram([0.001, 0.002]),
    commandDurationByAccessSeconds: { read: new Histogram() },
  };
  const time = { seconds: 0 };
  const clock = {
    monotonicMs: () => time.seconds * 1000,
    wallMs: () => (START_SECONDS + time.seconds) * 1000,
  };
  const ring = new MetricRing(clock, () => live);
  ring.tick();
  const run = (seconds: number, eachSecond?: () => unknown): void => {
    for (let i = 0; i < seconds; i++) {
      eachSecond?.();
      time.seconds++;
      ring.tick();
    }
  };
  /** Returns the values by their minute since the start. */
  const points = async (name: string, range = ''): Promise<Record<number, number>> => {
    const history = JSON.parse((await ring.json(`names=${name}${range}`)) ?? '') as MetricHistory;
    return Object.fromEntries(
      history[name].map(([at, value]) => [(at - START_SECONDS) / 60, value]),
    );
  };
  return { live, time, ring, run, points };
}

test('every CloudWatch metric with a Prometheus expression has a history', () => {
  const names = CLOUDWATCH.flatMap((row) => (row.expression === null ? [] : row.names));
  expect([...CLOUDWATCH_UNITS.keys()]).toEqual(names);
});

test('a request returns the present value of a gauge for the current minute', async () => {
  const { live, points } = measured();
  live.keys = 7;
  expect(await points('CurrItems')).toEqual({ 0: 7 });
});

test('a counter is split into minutes, whether or not requests arrive in between', async () => {
  const { live, run, points } = measured();
  run(70, () => live.keyspaceHitsTotal++);
  expect(await points('KeyspaceHits')).toEqual({ 0: 60, 1: 10 });
  run(55, () => live.keyspaceHitsTotal++);
  expect(await points('KeyspaceHits')).toEqual({ 0: 60, 1: 60, 2: 5 });
  const range = `&start=${START_SECONDS + 1}&end=${START_SECONDS + 120}`;
  expect(await points('KeyspaceHits', range)).toEqual({ 1: 60 });
  live.keyspaceHitsTotal = 2;
  expect(await points('KeyspaceHits')).toMatchObject({ 2: 2 });
});

test('utilization covers the minute, a peak its busiest interval, and latency only minutes with requests', async () => {
  const { live, run, points } = measured();
  run(15, () => {
    live.commandThreadCpuSecondsTotal++;
    live.peerOutputBytesTotal += 1000;
    live.commitDurationSeconds.observe(0.0015);
  });
  run(105);
  expect(await points('EngineCPUUtilization')).toEqual({ 0: 25, 1: 0 });
  expect(await points('MaxReplicationThroughput')).toEqual({ 0: 1000, 1: 0 });
  expect(await points('SuccessfulWriteRequestLatency')).toEqual({ 0: expect.closeTo(1990) });
});

test('minutes without a sample have no points, and points expire after a day', async () => {
  const { live, time, run, points } = measured();
  run(75, () => live.keyspaceHitsTotal++);
  time.seconds = 300;
  live.keyspaceHitsTotal += 1000;
  run(1);
  expect(await points('KeyspaceHits')).toEqual({ 0: 60, 1: 15, 5: 0 });
  time.seconds = 1441 * 60;
  expect(await points('CurrItems')).toEqual({ 5: 0, 1441: 0 });
});

test('unknown names are omitted, and a range that is not numeric is refused', async () => {
  const { ring } = measured();
  expect(await ring.json('names=constructor,,Nope&start=-Infinity')).toBe('{}');
  expect(await ring.json('names=CurrItems&start=yesterday')).toBeNull();
});

test.each([
  [1, {}],
  [1, { following: 1, followingLagSeconds: 60 }],
  [0, { following: 1, followingLagSeconds: 61 }],
  [0, { following: 1, followingStopped: 1 }],
])('PrimaryLinkHealthStatus is %i for %j', async (expected, state) => {
  const { live, run, points } = measured();
  Object.assign(live, state);
  run(61);
  expect((await points('PrimaryLinkHealthStatus'))[0]).toBe(expected);
});
