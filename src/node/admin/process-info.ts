/** Collects the process-level values that INFO reports, such as CPU time, memory and uptime. */
import { release, totalmem, type } from 'node:os';
import type { Options } from '#node/config/options.ts';
import type { ProcessInfo } from '#node/shard/options.ts';

export function processInfo(
  runId: string,
  options: Options,
  clients: { readonly accepted: number; readonly rejected: number },
): ProcessInfo {
  const cpu = process.cpuUsage();
  const main = process.threadCpuUsage();
  return {
    processId: process.pid,
    runId,
    operatingSystem: `${type()} ${release()} ${process.arch}`,
    clientPort: options.clientPort,
    uptimeSeconds: process.uptime(),
    residentBytes: process.memoryUsage.rss(),
    systemBytes: totalmem(),
    cpu: {
      userSeconds: cpu.user / 1e6,
      systemSeconds: cpu.system / 1e6,
      mainUserSeconds: main.user / 1e6,
      mainSystemSeconds: main.system / 1e6,
    },
    maxConnections: options.maxConnections,
    connectionsReceived: clients.accepted,
    connectionsRefused: clients.rejected,
  };
}
