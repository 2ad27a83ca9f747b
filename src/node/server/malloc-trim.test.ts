import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const MIB = 1024 * 1024;
const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };

/** Frees 119 of 125 MiB, so that the remaining buffers keep the heap from shrinking. */
const PROGRAM = `
  import { mallocTrim } from ${JSON.stringify(new URL('malloc-trim.ts', import.meta.url).href)};
  const buffers = Array.from({ length: 2000 }, () => new Uint8Array(65536).fill(1));
  for (const [i, { buffer }] of buffers.entries()) if (i % 20 !== 19) buffer.transfer(0);
  const before = process.memoryUsage.rss();
  mallocTrim();
  const releasedBytes = before - process.memoryUsage.rss();
  const intactCount = buffers.filter((one) => one.length > 0 && !one.includes(0)).length;
  console.log(JSON.stringify({ releasedBytes, intactCount }));`;

test.skipIf(header.glibcVersionRuntime === undefined)(
  'free pages between live buffers are returned to the kernel',
  () => {
    const output = execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM]);
    const result = JSON.parse(output.toString()) as { releasedBytes: number; intactCount: number };
    expect(result.releasedBytes).toBeGreaterThan(80 * MIB);
    expect(result.intactCount).toBe(100);
  },
);
