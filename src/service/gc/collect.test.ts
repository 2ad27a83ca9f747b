import { expect, test } from 'vitest';
import { collectGarbage } from './collect.ts';

const MIB = 2 ** 20;

test('unreachable buffers are freed when a collection returns', () => {
  const buffers: Uint8Array[] = [];
  for (let round = 0; round < 5; round++) {
    for (let at = 0; at < 8; at++) buffers.push(new Uint8Array(4 * MIB).fill(1));
    const before = process.memoryUsage().arrayBuffers;
    buffers.length = 0;
    collectGarbage();
    // A register may still refer to the last buffer.
    expect(before - process.memoryUsage().arrayBuffers).toBeGreaterThanOrEqual(28 * MIB);
  }
});
