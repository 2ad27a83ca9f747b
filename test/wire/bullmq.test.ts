/** Runs BullMQ jobs of several kinds while the primary that stores the queue is killed. */
import { setTimeout as delay } from 'node:timers/promises';
import { type Job, type JobsOptions, Queue, QueueEvents, Worker } from 'bullmq';
import { expect, onTestFinished, test } from 'vitest';
import { openIoredis } from './clients.ts';
import { killPrimaryOf, RETRY_OPTIONS, threeShards } from './programs.ts';

const shop = threeShards();
const JOBS = 250;
/** The primary is killed after this many jobs were added. */
const FAILS_AT = 100;
/** The number of concurrent producers. `MAX_OPEN` limits the jobs that are added but not finished. */
const PRODUCERS = 10;
const MAX_OPEN = 50;

/** The jobs cycle through these kinds. */
const KINDS: readonly { readonly name: string; readonly options: JobsOptions }[] = [
  { name: 'plain', options: {} },
  { name: 'urgent', options: { priority: 1 } },
  { name: 'delayed', options: { delay: 300 } },
  { name: 'fails twice', options: { attempts: 3, backoff: { type: 'fixed', delay: 50 } } },
  { name: 'always fails', options: { attempts: 2 } },
];

/** Runs workers and records their progress. */
class Work {
  /** The number of times each job was started, by job ID. */
  readonly begun = new Map<string, number>();
  /** The jobs that a worker saw complete, or fail with no attempts left. */
  readonly ended = new Set<string>();
  readonly beganAfterEnd: string[] = [];
  readonly beganEarly: string[] = [];

  startWorker(): void {
    const worker = new Worker('orders', this.#run, {
      ...connection(),
      concurrency: 10,
      // If the reply that assigns a job is lost, another worker gets the job after this time.
      lockDuration: 5000,
      stalledInterval: 1000,
      maxStalledCount: 10,
      runRetryDelay: 100,
    });
    worker.on('error', () => {});
    worker.on('completed', ({ id = '' }) => this.ended.add(id));
    worker.on('failed', (job) => {
      if (job?.finishedOn !== undefined) this.ended.add(job.id ?? '');
    });
    // Force the close, because BullMQ may otherwise wait for a connection that has already ended.
    onTestFinished(() => worker.close(true));
  }

  readonly #run = async ({ id = '', ...job }: Job): Promise<void> => {
    this.begun.set(id, (this.begun.get(id) ?? 0) + 1);
    if (this.ended.has(id)) this.beganAfterEnd.push(id);
    if (Date.now() < job.timestamp + job.delay) this.beganEarly.push(id);
    await delay(2);
    if (job.name === 'always fails' || (job.name === 'fails twice' && job.attemptsMade < 2)) {
      throw new Error('no luck');
    }
  };
}

/**
 * Returns the options for every BullMQ object. All keys share one hash tag, as BullMQ's manual recommends for clusters.
 */
function connection(): { connection: ReturnType<typeof openIoredis>; prefix: string } {
  return { connection: openIoredis(shop, RETRY_OPTIONS), prefix: '{shop}' };
}

test('BullMQ: every job finishes, and no finished job runs again, despite a failover', {
  timeout: 240_000,
}, async () => {
  const queue = new Queue('orders', connection());
  const events = new QueueEvents('orders', connection());
  const reported = new Set<string>();
  events.on('error', () => {});
  events.on('completed', ({ jobId }) => reported.add(jobId));
  events.on('failed', ({ jobId }) => reported.add(jobId));
  onTestFinished(() => events.close());
  await events.waitUntilReady();

  const work = new Work();
  for (let i = 0; i < 2; i++) work.startWorker();
  await queue.upsertJobScheduler('clock', { every: 200 }, { name: 'tick' });
  const ticks = (): number => [...work.begun.keys()].filter((id) => id.startsWith('repeat')).length;
  let ticksBefore = 0;
  let added = 0;
  const produce = async (): Promise<void> => {
    while (added < JOBS) {
      const number = added++;
      if (number === FAILS_AT) {
        await killPrimaryOf(shop, '{shop}');
        ticksBefore = ticks();
      }
      while (number - work.ended.size > MAX_OPEN) await delay(5);
      const { name, options } = KINDS[number % KINDS.length];
      await queue.add(name, null, { ...options, jobId: `job-${number}` });
    }
  };
  await Promise.all(Array.from({ length: PRODUCERS }, produce));
  await expect.poll(ticks).toBeGreaterThan(ticksBefore + 1);
  await queue.removeJobScheduler('clock');
  while ((await queue.getJobCountByTypes('wait', 'prioritized', 'delayed', 'active')) > 0) {
    await delay(50);
  }

  const completed = await queue.getCompleted(0, -1);
  const failed = await queue.getFailed(0, -1);
  const own = (jobs: Job[]): Job[] => jobs.filter(({ name }) => name !== 'tick');
  expect(own(completed)).toHaveLength((JOBS / KINDS.length) * 4);
  expect(own(failed)).toHaveLength(JOBS / KINDS.length);
  expect(failed.filter(({ name }) => name !== 'always fails')).toEqual([]);
  expect(work.beganAfterEnd).toEqual([]);
  expect(work.beganEarly).toEqual([]);
  // A job starts once for each attempt, and once more each time it stalls.
  const all = [...completed, ...failed];
  const tooOften = all.filter(
    ({ id = '', attemptsMade, stalledCounter }) =>
      (work.begun.get(id) ?? 0) > attemptsMade + stalledCounter,
  );
  expect(tooOften.map(({ id }) => id)).toEqual([]);
  await expect.poll(() => all.filter(({ id = '' }) => !reported.has(id))).toEqual([]);
});
