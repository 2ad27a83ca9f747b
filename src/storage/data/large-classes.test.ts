import { expect, test } from 'vitest';
import { BYTE_SHIFT, CHUNK_SHIFT, MAX_CHUNKS, UNIT_MASK } from './address.ts';
import { Arena } from './arena.ts';
import { FIRST_NEGATIVE_CHUNK } from './testing/arena.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

function largeArena(firstChunk = 1): Arena {
  const arena = new Arena(firstChunk);
  arena.expect(7 * GIB);
  return arena;
}

function bytesOf(arena: Arena, block: number): Uint8Array {
  const start = (block & UNIT_MASK) << BYTE_SHIFT;
  return arena.bytes[block >>> CHUNK_SHIFT].subarray(start, start + arena.capacity(block));
}

// The last block of these chunks ends beyond the largest positive address, and beyond the largest address.
test.for([FIRST_NEGATIVE_CHUNK - 1, MAX_CHUNKS - 1])(
  'blocks of 4 to 16 MiB fill at least 16 MiB of chunk %i without overlapping',
  (chunk) => {
    const arena = largeArena(chunk);
    for (let length = 4 * MIB + 1; length <= 16 * MIB;) {
      const blocks = [arena.alloc(length)];
      const capacity = arena.capacity(blocks[0]);
      expect(capacity).toBeLessThanOrEqual(length * (1 + 1 / 32));
      while (blocks.length * capacity < 16 * MIB) blocks.push(arena.alloc(capacity));
      expect(blocks.map((block) => block >>> CHUNK_SHIFT)).toEqual(blocks.map(() => chunk));
      expect(
        blocks.map((block) => bytesOf(arena, block)).map((b) => [b.byteOffset, b.length]),
      ).toEqual(blocks.map((_, i) => [i * capacity, capacity]));
      expect(arena.residentBytes).toBe(blocks.length * capacity);
      const lengths = [length - 1, length, capacity, capacity + 1];
      expect(lengths.map((one) => arena.fits(blocks[0], one))).toEqual([false, true, true, false]);
      for (const block of blocks) arena.free(block);
      arena.releaseSpare();
      while (arena.releaseToSystem());
      expect([arena.usedBytes, arena.reservedBytes, arena.residentBytes]).toEqual([0, 0, 0]);
      length = capacity + 1;
    }
  },
);

test('only an arena that expects more than 6 GiB shares chunks among large blocks', () => {
  const chunksFor = (limitBytes: number): number => {
    const arena = new Arena(1, 9);
    arena.expect(limitBytes);
    for (let i = 0; i < 8; i++) arena.alloc(4 * MIB + 1);
    return 8 - arena.chunksLeft;
  };
  expect([6 * GIB, 6 * GIB + 1, Infinity].map(chunksFor)).toEqual([8, 2, 2]);
});

test('a longer chunk neither takes the spare chunk nor becomes it', () => {
  const arena = largeArena();
  arena.free(arena.alloc(8));
  const block = arena.alloc(15 * MIB);
  expect(arena.reservedBytes).toBe(46 * MIB);
  arena.releaseSpare();
  const { buffer } = bytesOf(arena, block);
  arena.free(block);
  expect([arena.reservedBytes, buffer.byteLength]).toEqual([0, 0]);
});

test('a block above 16 MiB is a fresh buffer of its own', () => {
  const arena = largeArena();
  const block = arena.alloc(16 * MIB + 8);
  expect([arena.capacity(block), arena.reservedBytes]).toEqual([16 * MIB + 8, 16 * MIB + 8]);
});
