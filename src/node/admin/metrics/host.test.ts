import { expect, test } from 'vitest';
import { hostMetrics, swappedOf, trafficOf } from './host.ts';

test('traffic is summed over all interfaces except loopback', () => {
  const text = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 120507291334 106775200    0    0    0     0          0         0 120507291334 106775200    0    0    0     0       0          0
  eth0: 6097701510  193895    0    0    0     0          0         0 21076968  158494    0    0    0     0       0          0
lab-c-0:   51944     255    0    0    0     0          0         0    99538     276    0    0    0     0       0          0
`;
  expect(trafficOf(text)).toEqual({
    inputBytes: 6_097_753_454,
    inputPackets: 194_150,
    outputBytes: 21_176_506,
    outputPackets: 158_770,
  });
  expect(trafficOf('')).toEqual({
    inputBytes: 0,
    inputPackets: 0,
    outputBytes: 0,
    outputPackets: 0,
  });
});

test('swapped memory is reported in bytes, and is 0 if the kernel does not report it', () => {
  expect(swappedOf('VmRSS:\t   100 kB\nVmSwap:\t     8 kB\nThreads:\t1\n')).toBe(8192);
  expect(swappedOf('')).toBe(0);
});

test('CPU and memory metrics are reported for this process', () => {
  const metrics = hostMetrics(300, 100);
  expect(metrics.commandThreadCpuSecondsTotal).toBeGreaterThan(0);
  expect(metrics.memoryFragmentationRatio).toBeGreaterThan(1);
  expect(metrics.memoryLimitBytes).toBeGreaterThan(process.memoryUsage.rss());
});
