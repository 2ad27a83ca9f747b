import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { VectorStore } from '#engine/vectors/store.ts';
import { Fixture } from '#engine/vectors/testing/fixture.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';
import { LinkPool } from './pool.ts';

class Threaded {
  readonly failures: string[] = [];
  readonly #events = new EventEmitter();
  readonly pool = new LinkPool({
    maxThreads: 2,
    retryMs: 1,
    wake: () => this.#events.emit('wake'),
    onFailure: (reason) => this.failures.push(reason),
  });
  readonly store = new VectorStore({ ...testPlatform, threads: this.pool });

  async workUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) if (!this.store.work()) await once(this.#events, 'wake');
  }
}

test('threads start with the first HNSW job, link during searches and writes, and end with the index', async () => {
  const threaded = new Threaded();
  new Fixture({ algorithm: 'FLAT' }, threaded.store).fill(100);
  expect(threaded.pool.threadCount).toBe(0);
  const fixture = new Fixture({}, threaded.store);
  for (const count of [500, 5000, 2500]) {
    fixture.fill(count);
    await threaded.workUntil(() => {
      expect(new Set(fixture.nearest(fixture.vector(), 10)).size).toBe(10);
      return fixture.index.unlinked === 0;
    });
    expect(fixture.recall()).toBeGreaterThan(0.95);
  }
  fixture.index.close();
  await threaded.workUntil(() => threaded.pool.threadCount === 0);
  expect(threaded.failures).toEqual([]);
});

test('jobs are repeated if dropping another index stops their thread', async () => {
  const threaded = new Threaded();
  const dropped = new Fixture({}, threaded.store).fill(200);
  await threaded.workUntil(() => dropped.index.unlinked === 0);
  const kept = new Fixture({}, threaded.store).fill(1000);
  dropped.index.close();
  await threaded.workUntil(() => kept.index.unlinked === 0);
  expect(kept.recall()).toBeGreaterThan(0.97);
  kept.index.close();
});

test('a thread that fails is reported and replaced', async () => {
  const threaded = new Threaded();
  const program = new WebAssembly.Module(Buffer.from('\0asm\x01\0\0\0'));
  const memory = new WebAssembly.Memory({ initial: 1, maximum: 1, shared: true });
  const isComplete = await new Promise((resolve) =>
    threaded.pool.run({ program, memory, workspace: 0, count: 1 }, resolve),
  );
  expect([isComplete, threaded.pool.isFailing, threaded.failures.length]).toEqual([false, true, 1]);
  const { index } = new Fixture({}, threaded.store).fill(50);
  await threaded.workUntil(() => index.unlinked === 0);
  expect(threaded.pool.isFailing).toBe(false);
  index.close();
});
