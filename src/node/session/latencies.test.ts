import { expect, test } from 'vitest';
import { Latencies } from './latencies.ts';
import { CommandStatistics } from './statistics.ts';

test('percentiles are those that HdrHistogram gives with two significant digits', () => {
  const latencies = new Latencies();
  // The values that redis-server reports for a single call: latency_percentiles_usec_…:p50=33.023
  for (const [milliseconds, shown] of [
    [0.0000005, 0.001],
    [0.004, 4.015],
    [0.033, 33.023],
    [2.448, 2457.599],
    [5000, 1_002_438.655],
  ]) {
    const single = new Latencies();
    single.add(milliseconds, 1);
    expect(single.percentile(50)).toBe(shown);
    latencies.add(milliseconds, 1);
  }
  expect([0, 20, 50, 99, 100].map((p) => latencies.percentile(p))).toEqual([
    0.001, 0.001, 33.023, 1_002_438.655, 1_002_438.655,
  ]);
});

test('LATENCY HISTOGRAM reports a cumulative count for each power of two that adds samples', () => {
  const latencies = new Latencies();
  for (const [microseconds, count] of [
    [0.5, 2],
    [3, 10],
    [4.2, 1],
    [33, 5],
    [900_000, 1],
  ]) {
    latencies.add(microseconds / 1000, count);
  }
  expect(latencies.cumulative()).toEqual([
    [1, 2],
    [4, 12],
    [8, 13],
    [33, 18],
    [1_073_741, 19],
  ]);
  expect([...latencies.between([0.000001, 0.0001, 0.5])]).toEqual([2, 16, 0, 1]);
});

test('the first calls of a command are all timed, and later calls are sampled with weights', () => {
  const statistics = new CommandStatistics(2);
  let first = 0;
  let weights = 0;
  for (let call = 1; call <= 160; call++) {
    const weight = statistics.begin(1, false);
    first += call <= 16 ? weight : 0;
    if (weight > 0) statistics.observe(1, 0.01, weight);
    weights += weight;
  }
  expect([first, weights]).toEqual([16, 160]);
  expect(statistics.microseconds[1]).toBeCloseTo(1600);
  expect(statistics.latenciesOf(1)?.total).toBe(160);
  expect(statistics.latenciesOf(0)).toBeNull();
  statistics.reset();
  expect(statistics.latenciesOf(1)).toBeNull();
});
