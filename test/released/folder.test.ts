/**
 * Tests that data folders written by released versions open with all their data. Each archive is named after the commit
 * that wrote it. It holds the folder of a single member that was killed, with a snapshot and a log after it. The
 * archives of 3872238 end with a torn write. The poisoned ones ran `MULTI`, `GET string:2`, `EVAL "return
 * redis.call('SADD','list','m')" 0`, `EXEC`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import { NODE_MAIN } from '#local/programs.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { unpack } from './unpack.ts';

/** The offset of the version in the file that stores the term and vote. */
const VERSION_AT = 8;
const STRINGS = Array.from({ length: 40 }, (_, i) => i);
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Runs the member on `folder`. Returns a client, a function that stops the member, and its log up to now. */
async function run(folder: string) {
  const values: Record<string, string> = {
    member: 'old-0001-001',
    shard: '0001',
    cluster: 'old',
    'data-dir': join(folder, 'data'),
    'segment-bytes': '65536',
    'snapshot-log-bytes': '65536',
    'engine-version': '7.3',
  };
  if (folder.endsWith('encrypted')) values['encryption-key-file'] = join(folder, 'keys');
  for (const port of ['client', 'peer', 'pulse', 'metrics', 'admin']) values[`${port}-port`] = '0';
  for (const host of ['client', 'peer', 'metrics', 'admin']) values[`${host}-host`] = '127.0.0.1';
  const args = Object.entries(values).flatMap(([name, value]) => [`--${name}`, value]);
  const child = spawn(process.execPath, [NODE_MAIN, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const stop = (): Promise<unknown> => {
    child.kill('SIGTERM');
    return exited;
  };
  cleanups.push(stop);
  const lines: string[] = [];
  let clientPort = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    const { msg, port, state } = JSON.parse(line) as { msg: string; port: number; state?: string };
    if (msg === 'listening for clients') clientPort = port;
    // Until it is the primary, the member returns LOADING.
    if (state !== 'primary') continue;
    child.stdout.resume();
    const redis = new Redis({ host: '127.0.0.1', port: clientPort });
    cleanups.push(() => redis.disconnect());
    return { redis, stop, lines };
  }
  throw new Error(`the member ended: ${lines.join('\n')}`);
}

/** The expected content. The write of `torn` had not completely reached the disk. */
const CONTENT = {
  ...Object.fromEntries(STRINGS.map((i) => [`string:${i}`, i === 0 ? null : `${i}`.repeat(i + 1)])),
  expiry: 4_102_444_800_000,
  hash: { one: '1', two: '2' },
  list: ['a', 'b', 'c'],
  set: ['x', 'y', 'z'],
  sorted: ['low', '1', 'high', '2.5'],
  long: 'o'.repeat(20_000),
  after: 'the snapshot',
  torn: null,
};

/** Sends all reads concurrently, to keep the tests short. */
async function contentOf(redis: Redis): Promise<unknown> {
  const strings = ['long', 'after', 'torn', 'new', ...STRINGS.map((i) => `string:${i}`)];
  const values = Promise.all(strings.map(async (key) => [key, await redis.get(key)] as const));
  const [expiry, hash, list, set, sorted] = await Promise.all([
    redis.pexpiretime('string:1'),
    redis.hgetall('hash'),
    redis.lrange('list', 0, -1),
    redis.smembers('set'),
    redis.zrange('sorted', '0', '-1', 'WITHSCORES'),
  ]);
  return { ...Object.fromEntries(await values), expiry, hash, list, set: set.sort(), sorted };
}

test.each(['3872238', '3872238-encrypted'])(
  'the data folder of %s opens, and its format is upgraded',
  { timeout: 180_000 },
  async (name) => {
    const folder = unpack(name);
    const state = (): number => readFileSync(join(folder, 'data', 'log', 'state'))[VERSION_AT];
    expect(state()).toBe(2);
    // The second run opens the files that the first run left.
    for (const written of [null, 'by this program']) {
      const { redis, stop } = await run(folder);
      expect(await contentOf(redis)).toEqual({ ...CONTENT, new: written });
      expect(await redis.dbsize()).toBe(written === null ? 45 : 46);
      await redis.set('new', 'by this program');
      // A single member has no older peers to wait for, so it raises the format level at once.
      await expect.poll(state, { timeout: 30_000 }).toBe(2 + FORMAT_LEVEL);
      redis.disconnect();
      await stop();
    }
  },
);

test.each(['d464de7', 'd464de7-encrypted'])(
  'the data folder of %s opens with all value types and functions',
  { timeout: 180_000 },
  async (name) => {
    const folder = unpack(name);
    for (const written of [null, 'by this program']) {
      const { redis, stop } = await run(folder);
      expect(await contentOf(redis)).toEqual({ ...CONTENT, new: written });
      // The keys that end in 1 are in the snapshot, and those that end in 2 are in the log.
      for (const n of [1, 2]) {
        expect(await redis.xrange(`stream${n}`, '-', '+')).toEqual([
          ['1-1', ['f', 'v']],
          ['2-1', ['g', 'w']],
        ]);
        expect(await redis.xpending(`stream${n}`, 'group')).toEqual([
          1,
          '1-1',
          '1-1',
          [['reader', '1']],
        ]);
        expect(await redis.call('HPEXPIRETIME', `timed${n}`, 'FIELDS', 1, 'f')).toEqual([
          CONTENT.expiry,
        ]);
        expect(await redis.fcall(`answer${n}`, 0)).toBe(42);
      }
      expect(await redis.dbsize()).toBe(written === null ? 49 : 50);
      await redis.set('new', 'by this program');
      redis.disconnect();
      await stop();
    }
  },
);

test('a log that d464de7 poisoned opens, and the member logs the key', async () => {
  const { redis, lines } = await run(unpack('d464de7-poisoned-log'));
  expect(await contentOf(redis)).toEqual({ ...CONTENT, new: null });
  expect(await redis.dbsize()).toBe(45);
  expect(lines.map((line) => JSON.parse(line) as unknown)).toContainEqual(
    expect.objectContaining({ key: 'list', reason: 'setAdd does not fit: the key holds a list' }),
  );
});

test('a snapshot in which d464de7 wrote a key twice opens with both values', async () => {
  const { redis, lines } = await run(unpack('d464de7-poisoned-snapshot'));
  expect(lines.join('\n')).toMatch(/"key":"list".*the snapshot has the key twice/);
  const names = ['list', '{list}:duplicate:1'];
  const [list, set] = (await redis.type('list')) === 'list' ? names : names.toReversed();
  expect(await redis.smembers(set)).toEqual(['m']);
  await redis.del(set);
  await redis.rename(list, 'list');
  expect(await contentOf(redis)).toEqual({ ...CONTENT, new: null });
  expect(await redis.dbsize()).toBe(45);
});
