import { expect, test } from 'vitest';
import { ChunkSupply } from './chunk-supply.ts';

test('fast growth allocates distinct buffers in groups of a bounded size', () => {
  const supply = new ChunkSupply(8);
  const buffers = new Set<ArrayBuffer>();
  let groups = 0;
  for (let taken = 1; taken <= 100; taken++) {
    if (supply.waiting === 0) groups++;
    buffers.add(supply.take());
    supply.tick();
    expect(supply.waiting).toBeLessThanOrEqual(Math.min(15, taken / 2));
  }
  expect(buffers.size).toBe(100);
  expect(groups).toBeLessThan(15);
});

test('unused buffers are dropped when growth ends, and slow growth allocates none ahead', () => {
  const supply = new ChunkSupply(8);
  while (supply.waiting < 5) supply.take();
  for (let taken = 0; taken < 10; taken++) {
    for (let tick = 0; tick < 100; tick++) supply.tick();
    supply.take();
    expect(supply.waiting).toBe(0);
  }
});
