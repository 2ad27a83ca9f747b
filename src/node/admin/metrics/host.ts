/** Reads the CPU, memory and network metrics of the process and its pod at scrape time. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';
import { measureResidentBytes } from '#node/admin/resident.ts';

type HostMetrics = Pick<
  MetricsSample,
  | 'commandThreadCpuSecondsTotal'
  | 'memoryFragmentationRatio'
  | 'memoryLimitBytes'
  | 'swapUsedBytes'
  | 'networkBytesTotal'
  | 'networkPacketsTotal'
>;

/** Must be called on the command thread. The arguments are the same as for `fragmentationOf`. */
export function hostMetrics(reservedBytes: number, heldBytes: number): HostMetrics {
  const cpu = process.threadCpuUsage();
  const residentBytes = measureResidentBytes();
  const wastedBytes = Math.max(0, reservedBytes - heldBytes);
  const limitBytes = process.constrainedMemory();
  const network = trafficOf(textOf('/proc/net/dev'));
  return {
    commandThreadCpuSecondsTotal: (cpu.user + cpu.system) / 1e6,
    memoryFragmentationRatio: residentBytes / Math.max(1, residentBytes - wastedBytes),
    memoryLimitBytes: limitBytes > 0 ? Math.min(limitBytes, totalmem()) : totalmem(),
    swapUsedBytes: swappedOf(textOf('/proc/self/status')),
    networkBytesTotal: { in: network.inputBytes, out: network.outputBytes },
    networkPacketsTotal: { in: network.inputPackets, out: network.outputPackets },
  };
}

/** Sums the counters in /proc/net/dev over all interfaces except loopback. */
export function trafficOf(text: string) {
  const sums = { inputBytes: 0, inputPackets: 0, outputBytes: 0, outputPackets: 0 };
  for (const [, name, counters] of text.matchAll(/^\s*([^\s:]+):([\s\d]+)$/gm)) {
    if (name === 'lo') continue;
    const numbers = counters.trim().split(/\s+/).map(Number);
    sums.inputBytes += numbers[0];
    sums.inputPackets += numbers[1];
    sums.outputBytes += numbers[8];
    sums.outputPackets += numbers[9];
  }
  return sums;
}

/** Parses the swapped-out bytes from /proc/self/status. */
export function swappedOf(text: string): number {
  return 1024 * Number(/^VmSwap:\s+(\d+) kB$/m.exec(text)?.[1] ?? 0);
}

/** Returns '' if the file does not exist, as on systems other than Linux. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
