import { expect, test } from 'vitest';
import type { Handler } from './workqueue.ts';
import { WorkQueue } from './workqueue.ts';

const observer = { depth: () => undefined, retried: () => undefined, done: () => undefined };

function queueOf(handler: Handler, concurrency = 1): WorkQueue {
  return new WorkQueue({
    name: 'test',
    handler,
    concurrency,
    observer,
    onError: () => undefined,
    firstBackoffMs: 1,
    maxBackoffMs: 4,
  });
}

/** A promise that the test resolves. */
function gate(): { opened: Promise<void>; open: () => void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}

test('a key that is added many times while it waits is processed once', async () => {
  const worked: string[] = [];
  const queue = queueOf(async (key) => {
    worked.push(key);
    return null;
  });
  for (let i = 0; i < 5; i++) queue.add('a');
  queue.add('b');
  queue.start();
  await queue.stop();
  expect(worked[0]).toBe('a');
  await expect.poll(() => worked.filter((key) => key === 'a').length).toBe(1);
});

test('a key is never processed concurrently, and an add during processing is not lost', async () => {
  const first = gate();
  let active = 0;
  let most = 0;
  let runs = 0;
  const queue = queueOf(async () => {
    most = Math.max(most, ++active);
    runs++;
    if (runs === 1) await first.opened;
    active--;
    return null;
  }, 4);
  queue.start();
  queue.add('a');
  queue.add('a');
  queue.add('a');
  first.open();
  await expect.poll(() => runs).toBe(2);
  expect(most).toBe(1);
  await queue.stop();
});

test('different keys are processed in parallel, up to the concurrency limit', async () => {
  const release = gate();
  let active = 0;
  const queue = queueOf(async () => {
    active++;
    await release.opened;
    return null;
  }, 2);
  queue.start();
  for (const key of ['a', 'b', 'c']) queue.add(key);
  expect(active).toBe(2);
  expect(queue.depth).toBe(1);
  release.open();
  await expect.poll(() => active).toBe(3);
  await queue.stop();
});

test('a failed key is retried until it succeeds', async () => {
  let runs = 0;
  const queue = queueOf(async () => {
    runs++;
    if (runs < 4) throw new Error('not yet');
    return null;
  });
  queue.start();
  queue.add('a');
  await expect.poll(() => runs).toBe(4);
  await queue.stop();
});

test('a key is requeued after the delay that its handler returns, and the earliest delay wins', async () => {
  let runs = 0;
  const queue = queueOf(async () => {
    runs++;
    return runs === 1 ? 5 : null;
  });
  queue.start();
  queue.add('a');
  await expect.poll(() => runs).toBe(2);
  queue.addAfter('a', 1);
  queue.addAfter('a', 60_000);
  await expect.poll(() => runs).toBe(3);
  await queue.stop();
});

test('keys collect until the queue is started', async () => {
  let runs = 0;
  const queue = queueOf(async () => {
    runs++;
    return null;
  });
  queue.add('a');
  expect([runs, queue.depth]).toEqual([0, 1]);
  queue.start();
  await expect.poll(() => runs).toBe(1);
  await queue.stop();
});

test('a released key lets exactly one other key start, and is still not processed concurrently', async () => {
  const { opened, open } = gate();
  const started: string[] = [];
  const releases: (() => void)[] = [];
  const queue = queueOf(async (key, release) => {
    started.push(key);
    releases.push(release);
    await opened;
    return null;
  });
  queue.start();
  for (const key of ['a', 'a', 'b', 'c']) queue.add(key);
  releases[0]();
  releases[0]();
  expect(started).toEqual(['a', 'b']);
  open();
  await expect.poll(() => started.toSorted()).toEqual(['a', 'a', 'b', 'c']);
  await queue.stop();
});
