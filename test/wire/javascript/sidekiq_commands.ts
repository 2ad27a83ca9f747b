/**
 * Sends the commands that Sidekiq uses for immediate jobs, scheduled jobs and worker heartbeats, until stdin ends.
 * Prints each finished job, and finally the jobs that were lost or ran twice.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { retry, isEnding, Jobs, url } from './ending.ts';

const TAKE_DUE = `
local due = redis.call('ZRANGE', KEYS[1], '-inf', ARGV[1], 'BYSCORE', 'LIMIT', 0, 1)
if due[1] then redis.call('ZREM', KEYS[1], due[1]) end
return due[1]`;

function open(): Redis {
  const client = new Redis(url);
  client.on('error', () => {});
  return client;
}

const [client, poller, worker] = [open(), open(), open()];
const jobs = new Jobs();

async function push(redis: Redis, job: string): Promise<void> {
  const replies = await redis
    .pipeline()
    .sadd('queues', 'default')
    .lpush('queue:default', job)
    .exec();
  for (const [error] of replies ?? []) if (error !== null) throw error;
}

async function order(): Promise<void> {
  for (let number = 0; !isEnding(); number++) {
    const job = `job ${number}`;
    const isLater = number % 3 === 0;
    const isGiven = await (isLater
      ? client.zadd('schedule', Date.now() / 1000 + 0.1, job)
      : push(client, job)
    ).then(
      () => true,
      () => false,
    );
    if (isGiven) jobs.given(job);
    await delay(50);
  }
}

async function poll(): Promise<void> {
  let sha = '';
  for (;;) {
    const due = Date.now() / 1000;
    const job = await poller.evalsha(sha, 1, 'schedule', due).catch((error: Error) => error);
    if (typeof job === 'string') await retry(() => push(poller, job));
    else if (!(job instanceof Error)) await delay(20);
    // The current primary has not loaded the script yet.
    else if (job.message.startsWith('NOSCRIPT')) {
      sha = String(await retry(() => poller.script('LOAD', TAKE_DUE)));
    } else await delay(50);
  }
}

function beat(): Promise<unknown> {
  const signs = worker.multi().sadd('processes', 'w1').exists('w1').hset('w1', 'busy', 1);
  return signs.expire('w1', 60).rpop('w1-signals').exec();
}

async function work(): Promise<void> {
  for (;;) {
    const taken = await retry(() => worker.brpop('queue:critical', 'queue:default', 2));
    if (taken !== null) jobs.done(taken[1]);
    await retry(beat);
  }
}

void poll();
void work();
await order();
await jobs.end(5000);
