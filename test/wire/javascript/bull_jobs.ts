/**
 * Enqueues and processes BullMQ jobs until stdin ends: `node bull_jobs.ts [LOCK_MS]`. Prints each finished job, and
 * finally the jobs that were lost or ran twice.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { isEnding, Jobs, url } from './ending.ts';

/** If the reply that assigns a job is lost, another worker gets the job after this time. */
const LOCK_MS = Number(process.argv[2] ?? 30_000);

const connection = { url };
const jobs = new Jobs();
const queue = new Queue('orders', { connection });
queue.on('error', () => {});
const worker = new Worker('orders', async ({ name }) => jobs.done(name), {
  connection,
  lockDuration: LOCK_MS,
  stalledInterval: LOCK_MS,
});
worker.on('error', () => {});

for (let number = 0; !isEnding(); number++) {
  const job = `job ${number}`;
  const isGiven = await queue.add(job, null).then(
    () => true,
    () => false,
  );
  if (isGiven) jobs.given(job);
  await delay(50);
}
await jobs.end(LOCK_MS * 2 + 5000);
