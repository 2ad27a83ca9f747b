/** Assembles the server of the metrics port from the probes, the Prometheus registry and the metric history. */
import type { Clock } from '#base/clock.ts';
import type { AdminNode } from '#node/admin/member-admin.ts';
import { MetricRing } from '#node/admin/metrics/history.ts';
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';
import { Metrics } from '#node/admin/metrics/registry.ts';
import { ProbeServer, type ProbeSource } from '#node/admin/probes.ts';
import type { Options } from '#protocol/config/options.ts';
import { measureResidentBytes } from '#node/admin/resident.ts';

export interface ProbeServerParts {
  readonly node: Pick<AdminNode, 'member'>;
  readonly clock: Clock;
  readonly ready: ProbeSource['ready'];
  readonly sample: (loopLagSeconds: number) => MetricsSample;
  readonly onBeat: (lateMs: number) => void;
  readonly onError: (error: Error) => void;
}

export function createProbeServer(options: Options, parts: ProbeServerParts): ProbeServer {
  const { node, clock, ready, sample, onBeat, onError } = parts;
  const { cluster, namespace, shard, member } = options;
  const metrics = new Metrics(
    { sample: () => sample(server.takeLoopLagSeconds()) },
    { labels: { memorycluster: cluster, namespace, shard, member } },
  );
  const history = new MetricRing(clock, () => {
    if (options.kind === 'log' || node.member === null) return null;
    const { user, system } = process.cpuUsage();
    return {
      ...sample(0),
      residentBytes: measureResidentBytes(),
      processCpuSecondsTotal: (user + system) / 1e6,
    };
  });
  const server: ProbeServer = new ProbeServer(
    {
      host: options.metricsHost,
      port: options.metricsPort,
      livenessSilenceMs: options.livenessSilenceMs,
      onBeat: (lateMs) => {
        metrics.loopLateNs.record(1 + Math.round(lateMs * 1e6));
        onBeat(lateMs);
        history.tick();
      },
      onError,
    },
    { ready, metrics: () => metrics.text(), history: (query) => history.json(query) },
  );
  return server;
}
