import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, MAX_CHUNKS, UNIT_BYTES, UNIT_MASK } from './address.ts';
import { Arena, ArenaFullError, LARGEST_ORDINARY_BYTES } from './arena.ts';
import { FIRST_NEGATIVE_CHUNK, testArena } from '#storage/data/testing/arena.ts';

const CHUNK_BYTES = 1 << 24;

interface Block {
  readonly address: number;
  readonly length: number;
  readonly mark: number;
}

/** Writes a mark at both ends of a block, to detect overlapping blocks. */
function mark(arena: Arena, { address, length, mark }: Block): void {
  const bytes = arena.bytes[address >>> CHUNK_SHIFT];
  const at = (address & UNIT_MASK) << BYTE_SHIFT;
  for (let i = 0; i < Math.min(length, 8); i++) {
    bytes[at + i] = mark;
    bytes[at + length - 1 - i] = mark;
  }
}

function isMarked(arena: Arena, { address, length, mark }: Block): boolean {
  const bytes = arena.bytes[address >>> CHUNK_SHIFT];
  const at = (address & UNIT_MASK) << BYTE_SHIFT;
  for (let i = 0; i < Math.min(length, 8); i++) {
    if (bytes[at + i] !== mark || bytes[at + length - 1 - i] !== mark) return false;
  }
  return true;
}

/** Checks and marks a newly allocated block, and returns its capacity. */
function checkNew(arena: Arena, block: Block): number {
  const { address, length } = block;
  const capacity = arena.capacity(address);
  expect(address).toBe(address | 0);
  expect(capacity).toBeGreaterThanOrEqual(length);
  expect(capacity).toBeLessThanOrEqual(Math.max(length + UNIT_BYTES, length * 1.125));
  expect(arena.fits(address, length)).toBe(true);
  expect(arena.fits(address, capacity + 1)).toBe(false);
  mark(arena, block);
  return capacity;
}

function checkAndFree(arena: Arena, block: Block): void {
  expect(isMarked(arena, block), 'the block was not overwritten').toBe(true);
  arena.free(block.address);
}

function drawLength(random: Prng): number {
  const kind = random.below(1000);
  if (kind < 800) return random.below(300);
  if (kind < 970) return random.below(20_000);
  if (kind < 995) return random.below(300_000);
  return random.below(6_000_000);
}

test('blocks do not overlap, and freeing all of them leaves no memory in use', () => {
  for (const seed of [1, 2, 3]) {
    const random = new Prng(seed);
    // The chunks extend past the middle of the address space, where addresses become negative.
    const arena = new Arena(FIRST_NEGATIVE_CHUNK - 3);
    const blocks: Block[] = [];
    let used = 0;
    let intact = true;
    for (let step = 0; step < 60_000; step++) {
      if (random.chance(blocks.length < 2000 ? 0.6 : 0.4)) {
        const block = { address: 0, length: drawLength(random), mark: step & 0xff };
        block.address = arena.alloc(block.length);
        used += checkNew(arena, block);
        blocks.push(block);
      } else if (blocks.length > 0) {
        const [block] = blocks.splice(random.below(blocks.length), 1);
        used -= arena.capacity(block.address);
        checkAndFree(arena, block);
      }
      if (step % 1000 === 0) intact &&= arena.usedBytes === used;
    }
    expect(intact, `seed ${seed}`).toBe(true);
    expect(blocks.some(({ address }) => address < 0)).toBe(true);
    for (const block of blocks) checkAndFree(arena, block);
    expect(arena.usedBytes).toBe(0);
    expect(arena.reservedBytes).toBeLessThanOrEqual(CHUNK_BYTES);
    arena.clear();
    expect(arena.reservedBytes).toBe(0);
  }
});

test('empty slabs of one size class are reused for another', () => {
  const arena = testArena();
  const fill = (length: number): void => {
    const blocks: number[] = [];
    for (let left = 4 * CHUNK_BYTES; left > 0; left -= length) blocks.push(arena.alloc(length));
    for (const block of blocks) arena.free(block);
  };
  for (const length of [8, 64, 1000, 100_000, 3_000_000]) {
    fill(length);
    expect(arena.reservedBytes).toBeLessThanOrEqual(CHUNK_BYTES);
  }
  expect(arena.usedBytes).toBe(0);
});

test('a block above the largest size class is returned to the operating system at once', () => {
  const arena = testArena();
  const address = arena.alloc(LARGEST_ORDINARY_BYTES + 1);
  expect(arena.reservedBytes).toBe(LARGEST_ORDINARY_BYTES + 8);
  expect(arena.usedBytes).toBe(arena.reservedBytes);
  const buffer = arena.bytes[address >>> CHUNK_SHIFT].buffer as ArrayBuffer;
  arena.free(address);
  expect(buffer.detached).toBe(true);
  expect(arena.reservedBytes).toBe(0);
  expect(arena.alloc(LARGEST_ORDINARY_BYTES + 1)).toBe(address);
});

test('when the address space is exhausted, alloc throws ARENA_FULL and changes nothing', () => {
  const arena = new Arena(MAX_CHUNKS - 2);
  const blocks: number[] = [];
  const fill = (): void => {
    for (;;) blocks.push(arena.alloc(1 << 20));
  };
  expect(fill).toThrow(ArenaFullError);
  expect(blocks.length).toBe(32);
  expect(new ArenaFullError('').code).toBe('ARENA_FULL');
  expect(() => arena.alloc(LARGEST_ORDINARY_BYTES + 1)).toThrow(ArenaFullError);
  expect(() => arena.alloc(8)).toThrow(ArenaFullError);
  expect(arena.usedBytes).toBe(32 << 20);
  expect(new Set(blocks).size).toBe(32);
  for (const block of blocks.splice(0)) arena.free(block);
  expect(fill).toThrow(ArenaFullError);
  expect(blocks.length).toBe(32);
});

test('a few passes of moving sparse blocks release most of the unused memory', () => {
  for (const seed of [4, 5]) {
    const random = new Prng(seed);
    const arena = testArena();
    let blocks: number[] = [];
    const draw = (): number => (random.chance(0.8) ? random.below(200) : random.below(2000));
    for (let i = 0; i < 500_000; i++) blocks.push(arena.alloc(draw()));
    blocks = blocks.filter((block) => {
      const stays = random.chance(0.1);
      if (!stays) arena.free(block);
      return stays;
    });
    const { usedBytes } = arena;
    expect(arena.reservedBytes / usedBytes).toBeGreaterThan(5);
    let moved = 1;
    for (let pass = 0; pass < 4 && moved > 0; pass++) {
      moved = 0;
      blocks = blocks.map((block) => {
        if (!arena.isSparse(block)) return block;
        const next = arena.alloc(arena.capacity(block));
        arena.free(block);
        moved++;
        return next;
      });
    }
    expect(arena.usedBytes).toBe(usedBytes);
    expect(arena.reservedBytes).toBeLessThan(usedBytes * 1.2 + 3 * CHUNK_BYTES);
    // The last pass finds almost nothing to move.
    expect(moved).toBeLessThan(blocks.length / 20);
    for (const block of blocks) arena.free(block);
    expect(arena.usedBytes).toBe(0);
    expect(arena.reservedBytes).toBeLessThanOrEqual(CHUNK_BYTES);
  }
});

test('an arena that becomes empty repeatedly reuses its buffers', () => {
  const arena = new Arena();
  const buffers = new Set<ArrayBufferLike>();
  for (let round = 0; round < 5; round++) {
    const blocks = [arena.alloc(100), arena.alloc(100_000)];
    for (const block of blocks) buffers.add(arena.bytes[block >>> CHUNK_SHIFT].buffer);
    if (round % 2 === 0) arena.clear();
    else for (const block of blocks) arena.free(block);
    expect(arena.releaseToSystem()).toBe(false);
  }
  expect(buffers.size).toBe(2);
});
