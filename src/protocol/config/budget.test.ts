import { expect, test } from 'vitest';
import { parseArguments } from './arguments.ts';
import { affordableIoThreads, budgetOf, loadableBytes } from './budget.ts';
import type { Options } from './options.ts';

const MIB = 1024 * 1024;
const GIB = 1024 * MIB;

function optionsOf(containerBytes: number, ...args: string[]): Options {
  const identity = ['--member', 'm', '--shard', '1', '--cluster', 'c', '--data-dir', 'd'];
  const parsed = parseArguments([...identity, ...args], containerBytes);
  if (!('options' in parsed)) throw new Error(JSON.stringify(parsed));
  return parsed.options;
}

test('a default member has the same limits with and without a cgroup', () => {
  const options = optionsOf(512 * MIB, '--maxmemory', '192mb');
  expect(optionsOf(0, '--maxmemory', '192mb')).toEqual(options);
  expect(options).toMatchObject({ memoryLimit: 512 * MIB, maxInFlightBytes: 16 * MIB });
  expect(budgetOf(options)).toEqual({
    valueBytes: 32 * MIB,
    keyBytes: 128 * 1024,
    requestBytes: 33 * MIB,
    maxRequestBytes: 1024 * MIB,
    replyBytes: 48 * MIB,
    writeBytes: 40 * MIB,
    overshootBytes: 33 * MIB,
    clientBytes: 128 * MIB,
    trackingBytes: 16 * MIB,
  });
  expect(affordableIoThreads(options)).toBe(0);
  expect(loadableBytes(192 * MIB)).toBe(225 * MIB);
});

test.each([[[]], [['--maxmemory', '10gb']]])(
  "a member started with %j has Redis' limits",
  (args) => {
    const options = optionsOf(0, ...args);
    expect(budgetOf(options)).toMatchObject({
      valueBytes: 512 * MIB,
      requestBytes: GIB,
      replyBytes: GIB,
    });
    expect(options).toMatchObject({ maxBatchBytes: 4 * MIB, maxLogCacheBytes: 64 * MIB });
  },
);

test('a log member derives its buffers from its cgroup', () => {
  expect(optionsOf(128 * MIB, '--kind', 'log').maxLogCacheBytes).toBe(8 * MIB);
});

test.each([
  ['--max-log-cache-bytes', '64mb', { maxLogCacheBytes: 64 * MIB }],
  ['--max-batch-bytes', '32mb', { maxBatchBytes: 32 * MIB, maxInFlightBytes: 32 * MIB }],
  ['--max-in-flight-bytes', '64kb', { maxBatchBytes: 64 * 1024, maxInFlightBytes: 64 * 1024 }],
  ['--memory-limit', '4gb', { maxInFlightBytes: 64 * MIB }],
])('%s %s takes precedence over the derived default', (flag, value, expected) => {
  expect(optionsOf(0, '--maxmemory', '192mb', flag, value)).toMatchObject(expected);
});

test('proto-max-bulk-len lowers the value limit, or raises it to half of maxmemory at most', () => {
  const size = { memoryLimit: 512 * MIB, maxmemory: 192 * MIB };
  expect(budgetOf(size, MIB).valueBytes).toBe(MIB);
  expect(budgetOf(size, 64 * MIB)).toMatchObject({ valueBytes: 64 * MIB, replyBytes: 96 * MIB });
  expect(budgetOf(size, GIB).valueBytes).toBe(96 * MIB);
});
