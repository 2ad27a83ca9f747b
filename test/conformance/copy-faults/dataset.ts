/** Writes keys of all types, and reads them back with ioredis. It shares no code with `src/copy`. */
import { hash } from 'node:crypto';
import type { Redis } from 'ioredis';
import type { Prng } from '#base/prng.ts';

type Command = string[];

const BATCH_KEYS = 1000;
const LATER_MS = 4_000_000_000_000;

async function runAll(client: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const pipeline = client.pipeline();
  for (const [name, ...args] of commands) pipeline.call(name, ...args);
  return ((await pipeline.exec()) ?? []).map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}

function randomKey(prng: Prng, key: string): Command[] {
  const words = Array.from({ length: 1 + prng.below(4) }, () => `w${prng.uint32()}`);
  const kinds: Command[][] = [
    [['SET', key, words.join().repeat(8)]],
    [['HSET', key, ...words.flatMap((word) => [word, String(prng.uint32())])]],
    [['RPUSH', key, ...words]],
    [['SADD', key, ...words]],
    [['ZADD', key, ...words.flatMap((word) => [String(prng.below(100)), word])]],
    [
      ...words.map((word, i) => ['XADD', key, `${i + 1}-1`, 'f', word]),
      ['XGROUP', 'CREATE', key, 'g', '0'],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '1', 'STREAMS', key, '>'],
    ],
  ];
  const expiry = prng.chance(0.3) ? [['PEXPIREAT', key, String(LATER_MS + prng.below(1000))]] : [];
  return [['DEL', key], ...kinds[prng.below(kinds.length)], ...expiry];
}

export async function populate(client: Redis, prng: Prng, count: number): Promise<void> {
  for (let first = 0; first < count; first += BATCH_KEYS) {
    const length = Math.min(BATCH_KEYS, count - first);
    await runAll(client, Array.from({ length }, (_, i) => randomKey(prng, `k${first + i}`)).flat());
  }
}

/** Replaces, creates and deletes some keys. */
export async function mutate(client: Redis, prng: Prng, count: number): Promise<void> {
  const commands = Array.from({ length: 40 }, () => {
    const key = `k${prng.below(Math.ceil(count * 1.2))}`;
    return prng.chance(0.3) ? [['DEL', key]] : randomKey(prng, key);
  });
  await runAll(client, commands.flat());
}

function readsOf(key: string, type: unknown): Command[] {
  const reads: Record<string, Command[]> = {
    string: [['GET', key]],
    hash: [['HGETALL', key]],
    list: [['LRANGE', key, '0', '-1']],
    set: [['SMEMBERS', key]],
    zset: [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
    stream: [
      ['XRANGE', key, '-', '+'],
      ['XPENDING', key, 'g'],
    ],
  };
  return [...reads[String(type)], ['PEXPIRETIME', key]];
}

function canonical(type: unknown, value: unknown): unknown {
  if (type === 'set') return (value as string[]).toSorted();
  if (type !== 'hash') return value;
  const items = Array.isArray(value) ? (value as string[]) : Object.entries(value as object).flat();
  return items.flatMap((item, i) => (i % 2 === 0 ? [`${item}=${items[i + 1]}`] : [])).sort();
}

/** Returns a digest of the type, value and expiry time of each key. */
export async function contentOf(client: Redis, match = '*'): Promise<Map<string, string>> {
  const content = new Map<string, string>();
  for await (const keys of client.scanStream({ count: BATCH_KEYS, match }) as AsyncIterable<
    string[]
  >) {
    const types = await runAll(
      client,
      keys.map((key) => ['TYPE', key]),
    );
    const reads = keys.map((key, i) => readsOf(key, types[i]));
    const replies = await runAll(client, reads.flat());
    for (const [i, key] of keys.entries()) {
      const [value, ...rest] = replies.splice(0, reads[i].length);
      content.set(key, hash('sha1', JSON.stringify([types[i], canonical(types[i], value), rest])));
    }
  }
  return content;
}
