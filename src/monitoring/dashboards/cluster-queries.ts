/** Builds the graphs and queries that the rows of the cluster dashboard share. */
import type { Graph } from './dashboard.ts';

export const CLUSTER = 'namespace="$namespace", memorycluster="$memorycluster"';
export const CHOSEN = `${CLUSTER}, shard=~"$shard"`;

export function graph(
  title: string,
  unit: string,
  queries: Readonly<Record<string, string>>,
  description: string,
  more: Partial<Graph> = {},
): Graph {
  return {
    kind: 'graph',
    title,
    description,
    width: 8,
    unit,
    queries: Object.entries(queries).map(([name, query]) => ({ name, query })),
    ...more,
  };
}

export function rate(metric: string, labels = ''): string {
  return `rate(holdfast_${metric}{${CHOSEN}${labels}}[$__rate_interval])`;
}

export function quantile(share: number, metric: string, by = 'le'): string {
  return `histogram_quantile(${share}, sum by (${by}) (${rate(`${metric}_bucket`)}))`;
}

export function each(metric: string, labels = ''): string {
  return `max by (member) (holdfast_${metric}{${CHOSEN}${labels}})`;
}
