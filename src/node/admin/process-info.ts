/** Collects the process-level values that INFO reports, such as CPU time, memory and uptime. */
import { machine, release, totalmem, type } from 'node:os';
import type { Options } from '#protocol/config/options.ts';
import type { ProcessInfo } from '#node/shard/options.ts';
import { measureResidentBytes } from './resident.ts';

interface Clients {
  readonly stats: { readonly accepted: number; readonly rejected: number };
  readonly ioThreadStats: ProcessInfo['ioThreads'];
}

interface Links {
  readonly linked: readonly string[];
  readonly traffic: { readonly inputBytes: number; readonly outputBytes: number };
}

/** @param clients null until the member listens for clients. */
export function processInfo(
  runId: string,
  options: Options,
  io: ProcessInfo['io'],
  clients: Clients | null,
  links: Links,
  log: { readonly sizeBytes: number },
): ProcessInfo {
  const cpu = process.cpuUsage();
  const main = process.threadCpuUsage();
  return {
    processId: process.pid,
    runId,
    operatingSystem: `${type()} ${release()} ${machine()}`,
    executable: process.execPath,
    clientHost: options.clientHost === '' ? '*' : options.clientHost,
    clientPort: options.clientPort,
    clientTls: options.clientTlsDir !== '',
    io,
    ioThreads: clients?.ioThreadStats ?? { count: 0, sockets: 0, reads: 0, writes: 0 },
    peers: { links: links.linked.length, ...links.traffic },
    logBytes: log.sizeBytes,
    startedSeconds: Math.floor(performance.timeOrigin / 1000),
    uptimeSeconds: process.uptime(),
    residentBytes: measureResidentBytes(),
    systemBytes: totalmem(),
    cpu: {
      userSeconds: cpu.user / 1e6,
      systemSeconds: cpu.system / 1e6,
      mainUserSeconds: main.user / 1e6,
      mainSystemSeconds: main.system / 1e6,
    },
    maxConnections: options.maxConnections,
    connectionsReceived: clients?.stats.accepted ?? 0,
    connectionsRefused: clients?.stats.rejected ?? 0,
  };
}
