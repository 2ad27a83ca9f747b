/**
 * Restores from files that a real Redis wrote. A restore must either load all of their data, or refuse them with an
 * error that explains the fix.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Resharder } from '#backup/convert/reshard.ts';
import { openContent } from '#backup/job/restore-source.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { startReplicated } from './redis-server.ts';

const AOF = 'data/appendonlydir';
let root: string;
let base: string;
let increment: string;

function read(name: string): Buffer {
  return fs.readFileSync(join(root, name));
}

function write(name: string, ...pieces: Uint8Array[]): void {
  fs.mkdirSync(join(root, name, '..'), { recursive: true });
  fs.writeFileSync(join(root, name), Buffer.concat(pieces));
}

/** Returns the number of keys that a new shard has after a restore from `source`. */
async function restoredKeys(source: string): Promise<number> {
  const wanted = { manifest: source, expiry: 'keep', nowMs: Date.now() } as const;
  const content = await openContent(new FolderStore(root), wanted);
  const slots = [[0, 16383]] as const;
  const shard = { clusterId: 'id', name: '0001', slots, voters: [], emit: () => undefined };
  const reshape = new Resharder([shard], content.heads);
  await content.streamInto(reshape, () => Promise.resolve());
  return reshape.finish()[0].records;
}

beforeAll(async () => {
  root = fs.mkdtempSync(join(tmpdir(), 'holdfast-sources-'));
  const server = await startReplicated('redis-server', null);
  const redis = new Redis(server.port, '127.0.0.1');
  try {
    const [, folder] = await redis.config('GET', 'dir');
    const dump = async (name: string): Promise<void> => {
      await redis.save();
      write(name, fs.readFileSync(join(folder, 'dump.rdb')));
    };
    await redis.config('SET', 'appendfsync', 'always');
    await redis.mset('{a}1', 'old', 'shared', 'old');
    await dump('one.rdb');
    await redis.bgrewriteaof();
    const isRewritten = async (): Promise<boolean> =>
      (await redis.info('persistence')).includes('aof_rewrite_in_progress:0');
    await vi.waitUntil(isRewritten, 30_000);
    await redis.set('shared', 'new');
    await dump('later.rdb');
    fs.cpSync(folder, join(root, 'data'), { recursive: true });
    await redis.multi().flushall().sadd('{a}2', 'member').exec();
    await dump('other.rdb');
  } finally {
    redis.disconnect();
    await server.stop();
  }
  const names = fs.readdirSync(join(root, AOF)).map((name) => `${AOF}/${name}`);
  [base] = names.filter((name) => name.endsWith('.base.rdb'));
  [increment] = names.filter((name) => name.endsWith('.incr.aof'));
});
afterAll(() => fs.rmSync(root, { recursive: true }));

test('every form of append-only file is refused, with instructions for creating an RDB file', async () => {
  write('renamed-base.rdb', read(base));
  write('appendonly.aof', read(base), read(increment));
  write('preamble.rdb', read(base), read(increment));
  write('commands.rdb', read(increment));
  write('custom/dump.rdb', read('one.rdb'));
  write('custom/journal.log', read(increment));
  const inFolder = [`${AOF}/`, AOF, 'data/', base, increment, `${AOF}/appendonly.aof.manifest`];
  const others = ['renamed-base.rdb', 'appendonly.aof', 'preamble.rdb', 'commands.rdb', 'custom/'];
  for (const source of [...inFolder, ...others]) {
    const result = await restoredKeys(source).catch(String);
    expect(`${source}: ${result}`).toMatch(/\(AOF\).*redis-cli --rdb/);
  }
  expect(await restoredKeys('data/dump.rdb')).toBe(2);
});

test('an RDB file with trailing data is refused', async () => {
  for (const rest of [read(increment), read('other.rdb'), Buffer.from('\n')]) {
    write('trailing.rdb', read('one.rdb'), rest);
    await expect(restoredKeys('trailing.rdb')).rejects.toThrow(/after the end.*redis-cli --rdb/);
  }
});

test('all RDB files of a folder are loaded, unless two of them hold the same key', async () => {
  write('shards/1.rdb', read('one.rdb'));
  write('shards/README.txt', Buffer.from('two shards'));
  write('shards/1.rdb.sha256', Buffer.from('0123'));
  fs.mkdirSync(join(root, 'shards/deeper'));
  fs.symlinkSync(join(root, 'other.rdb'), join(root, 'shards/deeper/2.rdb'));
  expect(await restoredKeys('shards/')).toBe(3);
  write('shards/3.rdb', read('later.rdb'));
  await expect(restoredKeys('shards/')).rejects.toThrow('in both shards/1.rdb and shards/3.rdb');
});

test.each([
  '2.RDB',
  'dump (2).rdb',
  'dump.rdb (1)',
  '.2.rdb',
  '2.rdb.gz',
  '2.gz',
  'dump',
  'linked/',
])('a folder is refused if the data in %s would be left out', async (name) => {
  fs.rmSync(join(root, 'partial'), { recursive: true, force: true });
  write('partial/1.rdb', read('one.rdb'));
  const bytes = name.endsWith('.gz') ? gzipSync(read('other.rdb')) : read('other.rdb');
  if (name === 'linked/') fs.symlinkSync(join(root, 'data'), join(root, 'partial/linked'));
  else write(`partial/${name}`, bytes);
  await expect(restoredKeys('partial/')).rejects.toThrow(
    `partial/${name} in ${root} would be left`,
  );
});
