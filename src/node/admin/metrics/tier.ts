/** Collects the metrics of data tiering. They are 0 without it. */
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';
import type { Member } from '#node/shard/member.ts';

type TierMetrics = Pick<MetricsSample, Extract<keyof MetricsSample, `tier${string}`>>;

export function tierMetrics(member: Member | null): TierMetrics {
  const tier = member?.keyspace.tier?.statistics;
  return {
    tierResidentLimitBytes: tier?.limitBytes ?? 0,
    tierResidentBytes: tier?.hotBytes ?? 0,
    tierIneligibleBytes: tier?.ineligibleBytes ?? 0,
    tierColdBytes: tier?.coldBytes ?? 0,
    tierColdKeys: tier?.coldKeys ?? 0,
    tierFileBytes: tier?.fileBytes ?? 0,
    tierFull: tier?.isFull === true ? 1 : 0,
    tierSpillsTotal: tier?.spills ?? 0,
    tierLoadsTotal: tier?.loads ?? 0,
    tierBlockingLoadsTotal: tier?.blockingLoads ?? 0,
    tierReadBytesTotal: tier?.readBytes ?? 0,
    tierWrittenBytesTotal: tier?.writtenBytes ?? 0,
    tierApplyLagSeconds: (member?.tiering?.applyLagMs ?? 0) / 1000,
  };
}
