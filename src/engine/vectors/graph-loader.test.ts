import { expect, test } from 'vitest';
import { MAX_DIMENSIONS, MAX_M, type VectorOptions } from './options.ts';
import { VectorStore } from './store.ts';
import { Fixture } from './testing/fixture.ts';
import { testPlatform } from './testing/platform.ts';

function blocksOf({ store }: Fixture): Uint8Array[] {
  return Array.from(store.save(), (block) => block.slice());
}

function restart(
  before: Fixture,
  blocks: readonly Uint8Array[],
  options: Partial<VectorOptions> = {},
): Fixture {
  const store = new VectorStore({ ...testPlatform, hashSeed: 2 });
  blocks.forEach(store.load());
  const after = new Fixture(options, store);
  after.settle();
  for (const [doc, vector] of before.model) after.set(doc + 5, vector);
  after.index.backfilled();
  return after;
}

test.each([{}, { storesVectors: true }, { dimensions: 5 }])(
  'a restart with %o links only the vectors that the snapshot lacks',
  (options) => {
    const before = new Fixture(options).fill(1200);
    before.set(1200);
    const blocks = blocksOf(before);
    const after = restart(before.fill(200), blocks, options);
    expect(after.index.unlinked).toBe(201);
    expect(after.recall()).toBeGreaterThan(0.97);
    after.settle();
    expect(after.index.graph?.deletedCount).toBeLessThanOrEqual(1);
    expect(after.recall()).toBeGreaterThan(0.97);
  },
);

test('a graph can change while it is saved', () => {
  const before = new Fixture().fill(2000);
  const blocks = Array.from(before.store.save(), (block) => {
    before.fill(150);
    return block.slice();
  });
  const after = restart(before, blocks);
  expect(after.index.unlinked).toBeLessThanOrEqual(150);
  after.settle();
  expect(after.recall()).toBeGreaterThan(0.97);
});

test('the largest nodes fit into snapshot blocks', () => {
  const options = { dimensions: MAX_DIMENSIONS, m: MAX_M };
  const before = new Fixture(options).fill(16);
  const blocks = blocksOf(before);
  expect(Math.max(...blocks.map(({ length }) => length))).toBeLessThanOrEqual(65_536);
  expect(restart(before, blocks, options).index.unlinked).toBe(0);
});

test('a graph that is incomplete or has other options is rebuilt', () => {
  const before = new Fixture().fill(700);
  expect(restart(before, blocksOf(before).slice(0, -1)).index.unlinked).toBe(700);
  expect(restart(before, blocksOf(before), { metric: 'IP' }).index.unlinked).toBe(700);
});

test('damaged blocks never break the index', () => {
  const options = { m: 2, efConstruction: 8 };
  const before = new Fixture(options).fill(120);
  const { random } = before;
  for (let trial = 0; trial < 300; trial++) {
    const blocks = blocksOf(before);
    const block = blocks[random.below(blocks.length)];
    block[random.below(block.length)] = random.below(256);
    const after = restart(before, blocks, options).fill(30);
    expect(new Set(after.nearest(after.vector(), 10)).size).toBe(10);
  }
});
