import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { HAS_NATIVE_MODULE } from '#node/io/testing/paths.ts';

const MIB = 1024 * 1024;

/** Frees 119 of 125 MiB, so that the remaining buffers keep the heap from shrinking. */
const PROGRAM = `
  import { trimHeap } from ${JSON.stringify(import.meta.resolve('#node/io/paths.ts'))};
  const buffers = Array.from({ length: 2000 }, () => new Uint8Array(65536).fill(1));
  for (const [i, { buffer }] of buffers.entries()) if (i % 20 !== 19) buffer.transfer(0);
  const before = process.memoryUsage.rss();
  trimHeap('native');
  const releasedBytes = before - process.memoryUsage.rss();
  const intactCount = buffers.filter((one) => one.length > 0 && !one.includes(0)).length;
  console.log(JSON.stringify({ releasedBytes, intactCount }));`;

test.runIf(HAS_NATIVE_MODULE)('free pages between live buffers are returned to the kernel', () => {
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM]);
  const result = JSON.parse(output.toString()) as { releasedBytes: number; intactCount: number };
  expect(result.releasedBytes).toBeGreaterThan(80 * MIB);
  expect(result.intactCount).toBe(100);
});
