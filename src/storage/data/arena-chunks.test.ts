import { expect, test } from 'vitest';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from './address.ts';
import { Arena } from './arena.ts';

test('an arena that starts small stays below one huge page, and can grow and shrink', () => {
  const arena = new Arena(1, 8, true);
  const blocks = [arena.alloc(64)];
  expect(arena.reservedBytes).toBeLessThan(2 ** 21);
  while (blocks.length < 50_000) blocks.push(arena.alloc(64));
  expect(new Set(blocks).size).toBe(blocks.length);
  const isInside = (block: number) =>
    ((block & UNIT_MASK) << BYTE_SHIFT) + 64 <= arena.bytes[block >>> CHUNK_SHIFT].length;
  expect(blocks.every(isInside)).toBe(true);
  for (const block of blocks) arena.free(block);
  expect(arena.reservedBytes).toBe(2 ** 24);
  expect(isInside(arena.alloc(2 ** 22))).toBe(true);
});
