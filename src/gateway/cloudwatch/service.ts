/** Serves the CloudWatch operations that read metrics, for the namespace AWS/MemoryDB. */
import * as sdk from '@aws-sdk/client-cloudwatch';
import { accountOf } from '#gateway/auth/identity.ts';
import { nodesOf } from '#gateway/memorydb/cluster-view.ts';
import { list } from '#gateway/memorydb/objects.ts';
import { accessDenied, Fault, invalidCombination, invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked, Service } from '#gateway/service.ts';
import { CLOUDWATCH_UNITS } from '#monitoring/metrics/cloudwatch.ts';
import { MetricReader, NAMESPACE } from './reader.ts';
import { checkStatistic, periodsOf } from './statistics.ts';

const MAX_STATISTICS_POINTS = 1440;
const MAX_METRICS_PER_PAGE = 500;
/** A page of GetMetricData ends after this many points or requests, which bounds its memory and time. */
const MAX_POINTS_PER_PAGE = 20_000;
const MAX_REQUESTS_PER_PAGE = 500;

export const CLOUDWATCH: Service = {
  signingName: 'monitoring',
  selectors: ['GraniteServiceVersion20100801', '2010-08-01'],
  model: sdk,
  usesQueryCodes: true,
  handlers: {
    GetMetricStatistics: getMetricStatistics,
    GetMetricData: getMetricData,
    ListMetrics: listMetrics,
  },
};

async function getMetricStatistics(
  input: Checked<sdk.GetMetricStatisticsInput>,
  call: Call,
): Promise<sdk.GetMetricStatisticsOutput> {
  const {
    MetricName,
    StartTime,
    EndTime,
    Period,
    Statistics = [],
    ExtendedStatistics = [],
  } = input;
  const statistics = [...Statistics, ...ExtendedStatistics].map(checkStatistic);
  if (statistics.length === 0)
    throw invalidCombination('Statistics must name at least one statistic');
  const periods = periodsOf(StartTime, EndTime, Period);
  if (
    Math.floor((EndTime.getTime() - StartTime.getTime()) / 1000 / Period) > MAX_STATISTICS_POINTS
  ) {
    throw invalidCombination(
      `the request covers more than ${MAX_STATISTICS_POINTS} data points: raise Period, or shorten the time range`,
    );
  }
  const series = await new MetricReader(call).read(input, input.Unit, periods);
  return {
    Label: MetricName,
    Datapoints: series.periods.map(([seconds, summary]) => ({
      Timestamp: new Date(seconds * 1000),
      ...Object.fromEntries(statistics.map((name) => [name, summary[name]])),
      Unit: CLOUDWATCH_UNITS.get(MetricName) as sdk.StandardUnit,
    })),
  };
}

/** The token has the index of the next query, and the number of its points that were already returned. */
async function getMetricData(
  input: Checked<sdk.GetMetricDataInput>,
  call: Call,
): Promise<sdk.GetMetricDataOutput> {
  const { StartTime, EndTime, NextToken, ScanBy, MaxDatapoints = MAX_POINTS_PER_PAGE } = input;
  const queries = input.MetricDataQueries.map(({ MetricStat, ...query }) => {
    if (MetricStat === undefined || query.Expression !== undefined) {
      throw invalidValue(
        `query ${query.Id} needs a MetricStat: Holdfast does not evaluate expressions`,
      );
    }
    checkAccount(call, query.AccountId);
    const periods = periodsOf(StartTime, EndTime, MetricStat.Period);
    return { ...query, ...MetricStat, periods, statistic: checkStatistic(MetricStat.Stat) };
  }).filter(({ ReturnData }) => ReturnData !== false);
  const position = /^(\d{1,3})-(\d{1,4})$/.exec(NextToken || '0-0');
  if (position === null)
    throw new Fault('InvalidNextToken', 'NextToken is not from an earlier reply');
  if (MaxDatapoints < 1) throw invalidValue('MaxDatapoints must be at least 1');
  let [index, offset] = position.slice(1).map(Number);
  let budget = Math.min(MaxDatapoints, MAX_POINTS_PER_PAGE);
  const reader = new MetricReader(call);
  const MetricDataResults: sdk.MetricDataResult[] = [];
  while (index < queries.length && budget > 0 && reader.requests < MAX_REQUESTS_PER_PAGE) {
    const { Id, Label, Metric, Unit, periods, statistic } = queries[index];
    const series = await reader.read(Metric, Unit, periods);
    const ordered = ScanBy === 'TimestampAscending' ? series.periods : series.periods.toReversed();
    const points = ordered.slice(offset, offset + budget);
    const isFinished = offset + points.length >= ordered.length;
    MetricDataResults.push({
      Id,
      Label: Label ?? Metric.MetricName,
      Timestamps: points.map(([seconds]) => new Date(seconds * 1000)),
      Values: points.map(([, summary]) => summary[statistic]),
      StatusCode: isFinished && series.missing.length === 0 ? 'Complete' : 'PartialData',
      Messages: series.missing.map((name) => ({ Code: 'NodeUnreachable', Value: name })),
    });
    budget -= points.length;
    [index, offset] = isFinished ? [index + 1, 0] : [index, offset + points.length];
  }
  return {
    MetricDataResults,
    NextToken: index < queries.length ? `${index}-${offset}` : undefined,
  };
}

/** Lists each metric for each cluster and for each of its nodes. */
async function listMetrics(
  input: Checked<sdk.ListMetricsInput>,
  call: Call,
): Promise<sdk.ListMetricsOutput> {
  const { Namespace = NAMESPACE, MetricName, Dimensions: filters = [] } = input;
  checkAccount(call, input.OwningAccount);
  const names = [...CLOUDWATCH_UNITS.keys()].filter((name) => (MetricName ?? name) === name);
  if (Namespace !== NAMESPACE || names.length === 0) return { Metrics: [] };
  const sources = (await list(call, 'MemoryCluster'))
    .flatMap(({ metadata, status }) => {
      const cluster = { Name: 'ClusterName', Value: metadata.name };
      const nodes = status?.shards.flatMap(nodesOf) ?? [];
      return [[cluster], ...nodes.map(({ name }) => [cluster, { Name: 'NodeName', Value: name }])];
    })
    .filter((dimensions) =>
      filters.every((filter) =>
        dimensions.some(
          ({ Name, Value }) => Name === filter.Name && Value === (filter.Value ?? Value),
        ),
      ),
    );
  const [items, NextToken] = page(
    sources,
    (dimensions) => dimensions.map(({ Value }) => Value).join(' '),
    input,
    Math.floor(MAX_METRICS_PER_PAGE / names.length),
  );
  const Metrics = items.flatMap((Dimensions) =>
    names.map((name) => ({ Namespace, MetricName: name, Dimensions })),
  );
  return { Metrics, NextToken };
}

function checkAccount({ namespace }: Call, account: string | undefined): void {
  if (account === undefined || account === accountOf(namespace)) return;
  throw accessDenied(`this key can read only the metrics of account ${accountOf(namespace)}`);
}
