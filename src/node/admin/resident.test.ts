import { expect, test } from 'vitest';
import { measureResidentBytes } from './resident.ts';

test("the resident size equals Node's, also after the process has grown", async () => {
  const buffers: Uint8Array[] = [];
  while (buffers.length < 3) {
    buffers.push(new Uint8Array(64 << 20).fill(1));
    await expect.poll(() => measureResidentBytes() / process.memoryUsage.rss()).toBeCloseTo(1, 1);
  }
});
