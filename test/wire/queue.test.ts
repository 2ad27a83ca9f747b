/** Tests a BLMOVE job queue with ioredis and node-redis workers during a switchover and a failover. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openIoredis, openNodeRedis } from './clients.ts';
import { shardOf, threeShards } from './programs.ts';

const shop = threeShards();
const WAITING = '{jobs}waiting';
const TAKEN = '{jobs}taken';

/** Blocks until a job is available and takes it. */
type Take = () => Promise<string | null>;

test('a queue survives a switchover and a failover: no job is lost or delivered twice', {
  timeout: 240_000,
}, async () => {
  const handedOut = new Map<string, string[]>();
  const end = new AbortController();
  const work = async (name: string, take: Take): Promise<void> => {
    const jobs: string[] = [];
    handedOut.set(name, jobs);
    while (!end.signal.aborted) {
      try {
        const job = await take();
        if (job !== null) jobs.push(job);
      } catch {
        await delay(20);
      }
    }
  };
  for (let i = 0; i < 2; i++) {
    const client = openIoredis(shop, { slotsRefreshInterval: 500 });
    void work(`ioredis ${i}`, () => client.blmove(WAITING, TAKEN, 'LEFT', 'RIGHT', 0));
    const other = await openNodeRedis(shop);
    void work(`node-redis ${i}`, () => other.blMove(WAITING, TAKEN, 'LEFT', 'RIGHT', 0));
  }

  const producer = openIoredis(shop, { slotsRefreshInterval: 500 });
  const added: string[] = [];
  let jobs = 0;
  /** Adds jobs until every worker has received a new one. The rate is low enough that the workers block. */
  const untilAllWork = async (): Promise<void> => {
    const before = new Map([...handedOut].map(([name, { length }]) => [name, length]));
    while ([...handedOut].some(([name, { length }]) => length === before.get(name))) {
      const job = `job ${++jobs}`;
      const isAdded = await producer.rpush(WAITING, job).then(
        () => true,
        () => false,
      );
      if (isAdded) added.push(job);
      await delay(5);
    }
  };
  await untilAllWork();
  await shop.switchover(shardOf(WAITING));
  await untilAllWork();
  shop.kill((await shop.primaryOf(shardOf(WAITING))) ?? '', 'SIGKILL');
  await untilAllWork();
  while ((await producer.llen(WAITING)) > 0) await delay(20);
  end.abort();

  const taken = await producer.lrange(TAKEN, 0, -1);
  expect(new Set(taken).size).toBe(taken.length);
  expect(added.filter((job) => !taken.includes(job))).toEqual([]);
  const all = [...handedOut.values()].flat();
  expect(new Set(all).size).toBe(all.length);
  expect(all.filter((job) => !taken.includes(job))).toEqual([]);
});
