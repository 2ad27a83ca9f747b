/**
 * Tests two stream consumer groups with ioredis and node-redis. In each group one worker exits with unacknowledged
 * jobs, and the primary is killed. Every job must finish, and no job may be redelivered after it was acknowledged.
 */
import { expect, test } from 'vitest';
import { openIoredis, openNodeRedis } from './clients.ts';
import { shardOf, threeShards } from './programs.ts';

const cluster = threeShards();
const KEY = 'jobs';
const GROUPS = ['billing', 'mail'];
const JOB_COUNT = 300;
/** The primary is killed after this many jobs were added. */
const FAILS_AT = 100;
/** Another worker claims an entry that has been pending for this long. */
const IDLE_MS = 300;
const BLOCK_MS = 100;

/** The ID of a stream entry and the job that it contains. */
type Delivery = readonly [id: string, job: string];

/** The operations that a worker needs from its client library. */
interface Library {
  readonly take: (group: string, consumer: string) => Promise<readonly Delivery[]>;
  readonly takeOver: (group: string, consumer: string) => Promise<readonly Delivery[]>;
  readonly acknowledge: (group: string, id: string) => Promise<number>;
}

/** ioredis options that quickly retry a request that a failover interrupted. */
const AT_ONCE = { retryDelayOnFailover: 20, retryDelayOnClusterDown: 20 };

function withIoredis(): Library {
  const client = openIoredis(cluster, AT_ONCE);
  const deliveries = (entries: unknown): Delivery[] =>
    (entries as [string, string[]][]).map(([id, fields]) => [id, fields[1]]);
  return {
    take: async (group, consumer) => {
      const options = ['COUNT', 5, 'BLOCK', BLOCK_MS, 'STREAMS', KEY, '>'] as const;
      const streams = await client.xreadgroup('GROUP', group, consumer, ...options);
      return streams === null ? [] : deliveries((streams as [string, unknown][])[0][1]);
    },
    takeOver: async (group, consumer) =>
      deliveries((await client.xautoclaim(KEY, group, consumer, IDLE_MS, '0'))[1]),
    acknowledge: (group, id) => client.xack(KEY, group, id),
  };
}

async function withNodeRedis(): Promise<Library> {
  const client = await openNodeRedis(cluster);
  const options = { COUNT: 5, BLOCK: BLOCK_MS };
  return {
    take: async (group, consumer) => {
      const streams = await client.xReadGroup(group, consumer, { key: KEY, id: '>' }, options);
      const [stream] = (streams ?? []) as {
        messages: { id: string; message: { job: string } }[];
      }[];
      return (stream?.messages ?? []).map(({ id, message }) => [id, message.job]);
    },
    takeOver: async (group, consumer) => {
      const { messages } = await client.xAutoClaim(KEY, group, consumer, IDLE_MS, '0');
      return messages.flatMap((one) => (one === null ? [] : [[one.id, one.message['job']]]));
    },
    acknowledge: (group, id) => client.xAck(KEY, group, id),
  };
}

/** Runs the workers of one consumer group and records their progress. */
class Work {
  readonly group: string;
  readonly done = new Set<string>();
  /** Entries that were delivered by a request that was sent after their acknowledgment. */
  readonly cameAgain: string[] = [];
  /** For each entry, the number of requests that had been sent when its XACK reply arrived. */
  readonly #acknowledged = new Map<string, number>();
  #requests = 0;

  constructor(group: string) {
    this.group = group;
  }

  /**
   * Processes jobs until all are done. If `dies` is true, returns without acknowledging the first jobs that it
   * receives.
   */
  async run(library: Library, consumer: string, dies: boolean): Promise<void> {
    while (this.done.size < JOB_COUNT) {
      const taken = await this.#ask(() => library.take(this.group, consumer));
      if (dies && taken.length > 0) return;
      const left = await this.#ask(() => library.takeOver(this.group, consumer));
      for (const [id, job] of [...taken, ...left]) {
        while (!(await library.acknowledge(this.group, id).then(Number.isInteger, () => false)));
        if (!this.#acknowledged.has(id)) this.#acknowledged.set(id, this.#requests);
        this.done.add(job);
      }
    }
  }

  /**
   * Returns the delivered entries, or none if a failover breaks the connection. Entries in a lost reply are claimed
   * later, like those of a dead worker.
   */
  async #ask(request: () => Promise<readonly Delivery[]>): Promise<readonly Delivery[]> {
    const number = ++this.#requests;
    const given = await request().catch(() => []);
    for (const [id] of given) {
      if ((this.#acknowledged.get(id) ?? number) < number) this.cameAgain.push(id);
    }
    return given;
  }
}

test('consumer groups survive a dead worker and a failover: no job is lost or redelivered after XACK', {
  timeout: 300_000,
}, async () => {
  const producer = openIoredis(cluster, AT_ONCE);
  for (const group of GROUPS) await producer.xgroup('CREATE', KEY, group, '0', 'MKSTREAM');
  const works = GROUPS.map((group) => new Work(group));
  const running = works.map(async (work, i) => {
    const libraries = [withIoredis(), await withNodeRedis(), withIoredis()];
    // The worker that dies uses ioredis in one group and node-redis in the other.
    await Promise.all([
      work.run(libraries[i], 'dies', true),
      work.run(libraries[1 - i], 'lives', false),
      work.run(libraries[2], 'lives, too', false),
    ]);
  });
  for (let job = 0; job < JOB_COUNT; job++) {
    if (job === FAILS_AT) cluster.kill((await cluster.primaryOf(shardOf(KEY))) ?? '', 'SIGKILL');
    while ((await producer.xadd(KEY, '*', 'job', job).catch(() => null)) === null);
  }
  await Promise.all(running);

  for (const { group, cameAgain } of works) {
    expect([group, cameAgain]).toEqual([group, []]);
    expect(await producer.xpending(KEY, group)).toEqual([0, null, null, null]);
  }
});
