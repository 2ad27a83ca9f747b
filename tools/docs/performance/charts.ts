/** Selects the figures of the performance page's charts. */
import type { Measurement } from '#bench/load/measurement.ts';
import type { LoadResults, Results } from '#bench/page/results.ts';
import { type Bar, drawBarChart } from './bar-chart.ts';
import { latencyCell, latencyLoads, rateCell, throughputLoads, titleOf, typical } from './loads.ts';

const SERIES = ['Holdfast', 'Valkey', 'Valkey with a replica'];

function roundsOf({ holdfast, valkey, replicated }: LoadResults): (readonly Measurement[])[] {
  return [holdfast, valkey, ...(replicated === undefined ? [] : [replicated])];
}

/** The rates of different loads are far apart, so each load has its own scale. */
function rateBars(load: LoadResults): Bar[] {
  const highest = Math.max(...roundsOf(load).map((rounds) => typical(rounds, 'perSecond')));
  return roundsOf(load).map((rounds, series) => ({
    series,
    length: typical(rounds, 'perSecond') / highest,
    label: rateCell(rounds),
  }));
}

function latencyBars(load: LoadResults): Bar[] {
  const highest = Math.max(...roundsOf(load).map((rounds) => typical(rounds, 'p99Ms')));
  return roundsOf(load).map((rounds, series) => ({
    series,
    length: typical(rounds, 'p50Ms') / highest,
    paleLength: typical(rounds, 'p99Ms') / highest,
    label: latencyCell(rounds),
  }));
}

function chart(
  title: string,
  loads: readonly LoadResults[],
  barsOf: (load: LoadResults) => Bar[],
): string {
  const groups = loads.map((load) => ({ title: titleOf(load), bars: barsOf(load) }));
  const series = SERIES.slice(0, Math.max(...groups.map(({ bars }) => bars.length)));
  return drawBarChart({ title: `${title}; each load has its own scale`, series, groups });
}

/** Returns each chart by the name of its file. */
export function renderCharts(results: Results): Record<string, string> {
  const rates = 'Operations per second (longer is better)';
  return {
    throughput: chart(rates, throughputLoads(results), rateBars),
    latency: chart(
      'Median / p99 latency in ms (shorter is better)',
      latencyLoads(results),
      latencyBars,
    ),
    commands: chart(rates, results.commands.figures, rateBars),
  };
}
