/** What the machine, or the pod, says of itself, for metrics: read at a scrape. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { MetricsSample } from './metrics.ts';

type HostFacts = Pick<
  MetricsSample,
  | 'commandThreadCpuSecondsTotal'
  | 'memoryFragmentationRatio'
  | 'memoryLimitBytes'
  | 'swapUsedBytes'
  | 'networkBytesTotal'
  | 'networkPacketsTotal'
>;

/** To be called on the command thread; the arguments are as in `fragmentationOf`. */
export function hostFacts(reservedBytes: number, heldBytes: number): HostFacts {
  const cpu = process.threadCpuUsage();
  const residentBytes = process.memoryUsage.rss();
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

/** Sums over the interfaces of /proc/net/dev, without the loopback one. */
export function trafficOf(text: string) {
  const sums = { inputBytes: 0, inputPackets: 0, outputBytes: 0, outputPackets: 0 };
  for (const [, name, figures] of text.matchAll(/^\s*([^\s:]+):([\s\d]+)$/gm)) {
    if (name === 'lo') continue;
    const numbers = figures.trim().split(/\s+/).map(Number);
    sums.inputBytes += numbers[0];
    sums.inputPackets += numbers[1];
    sums.outputBytes += numbers[8];
    sums.outputPackets += numbers[9];
  }
  return sums;
}

/** Bytes that /proc/self/status says are swapped out. */
export function swappedOf(text: string): number {
  return 1024 * Number(/^VmSwap:\s+(\d+) kB$/m.exec(text)?.[1] ?? 0);
}

/** '' where there is no such file: not on Linux. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
