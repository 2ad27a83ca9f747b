/** Tests the CloudWatch operations in all three protocols, with members that return a fixed history. */
import { createServer } from 'node:http';
import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import {
  AwsJson1_0Protocol,
  AwsQueryProtocol,
  AwsSmithyRpcV2CborProtocol,
} from '@aws-sdk/core/protocols';
import { expect, test } from 'vitest';
import { listen, outcome, SHOP, startGateway } from '#gateway/testing/gateway.ts';

const METRIC = {
  Namespace: 'AWS/MemoryDB',
  MetricName: 'CurrItems',
  Dimensions: [{ Name: 'ClusterName', Value: 'shop' }],
};
const RANGE = { StartTime: new Date(600_000), EndTime: new Date(1_200_000) };

test.each([AwsJson1_0Protocol, AwsSmithyRpcV2CborProtocol, AwsQueryProtocol])(
  'metrics are aggregated, paged and listed (protocol %#)',
  async (protocol) => {
    let status = 200;
    const history = '{"CurrItems": [[600, 1], [660, 4], [960, 7]]}';
    const port = await listen(
      createServer((_request, response) => response.writeHead(status).end(history)),
    );
    const { db, config, reconcile } = await startGateway({
      metricsAddress: () => ({ host: '127.0.0.1', port }),
    });
    await db.createCluster(SHOP);
    await reconcile();
    const client = new CloudWatch({ ...config, protocol });
    const statistics = (change: object) =>
      client.getMetricStatistics({
        ...METRIC,
        ...RANGE,
        Period: 120,
        Statistics: ['Average', 'SampleCount'],
        ...change,
      });
    expect((await statistics({})).Datapoints).toEqual([
      { Timestamp: new Date(600_000), Average: 2.5, SampleCount: 4, Unit: 'Count' },
      { Timestamp: new Date(960_000), Average: 7, SampleCount: 2, Unit: 'Count' },
    ]);
    expect(await statistics({ MetricName: '<&>' })).toMatchObject({ Label: '<&>', Datapoints: [] });
    expect(await outcome(statistics({ ExtendedStatistics: ['p99'] }))).toMatch(
      '400 InvalidParameterValue',
    );

    const MetricDataQueries = [
      { Id: 'keys', MetricStat: { Metric: METRIC, Period: 60, Stat: 'Sum' } },
    ];
    const request = { ...RANGE, MetricDataQueries, MaxDatapoints: 2 };
    const { MetricDataResults, NextToken } = await client.getMetricData(request);
    expect(MetricDataResults).toMatchObject([{ Values: [14, 8], StatusCode: 'PartialData' }]);
    const rest = await client.getMetricData({ ...request, NextToken });
    expect([rest.MetricDataResults, rest.NextToken]).toMatchObject([[{ Values: [2] }], undefined]);

    expect((await client.listMetrics(METRIC)).Metrics).toHaveLength(3);
    status = 500;
    expect(await outcome(statistics({}))).toMatch(/^503 .*cannot reach/);
  },
);
