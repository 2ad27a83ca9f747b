import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { measureResidentBytes, measureWithFixedFiles } from './resident.ts';

test("the resident size equals Node's, also after the process has grown", async () => {
  const buffers: Uint8Array[] = [];
  while (buffers.length < 3) {
    buffers.push(new Uint8Array(64 << 20).fill(1));
    await expect.poll(() => measureResidentBytes() / process.memoryUsage.rss()).toBeCloseTo(1, 1);
  }
});

test.runIf(process.platform === 'linux')('mapped files can count with a fixed size', async () => {
  const difference = () => {
    const anonymousKib = /RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    return Math.abs(measureWithFixedFiles(2 ** 30) - 2 ** 30 - 1024 * Number(anonymousKib));
  };
  await expect.poll(difference).toBeLessThan(2 ** 20);
});
