/**
 * Restores from files that a real Redis wrote. A restore must either load all of their data, or refuse them with an
 * error that explains the fix.
 */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { CheckTask } from '#protocol/backup/task.ts';
import { Resharder } from '#backup/convert/reshard.ts';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { type Content, openContent } from '#backup/job/restore-source.ts';
import { checkRestore } from '#backup/job/restore.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { Prng } from '#base/prng.ts';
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

function open(source: string, folder = ''): Promise<Content> {
  const wanted = { manifest: source, expiry: 'keep', nowMs: Date.now() } as const;
  return openContent(new FolderStore(join(root, folder)), wanted);
}

/** Returns the number of keys that a new shard has after a restore from `source`. */
async function restoredKeys(source: string, folder = ''): Promise<number> {
  const content = await open(source, folder);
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
    // The file is larger than a chunk of the store, and its zstd form has raw, repeated and compressed blocks.
    const random = new Prng(1);
    const noise = Buffer.from(Uint8Array.from({ length: 1_200_000 }, () => random.below(256)));
    await redis.config('SET', 'rdbcompression', 'no');
    await redis.mset('noise', noise, 'same', Buffer.alloc(500_000, 'a'));
    await dump('large.rdb');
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
  write('commands.gz', gzipSync(read(increment)));
  write('custom/dump.rdb', read('one.rdb'));
  write('custom/journal.log', read(increment));
  const inFolder = [`${AOF}/`, AOF, 'data/', base, increment, `${AOF}/appendonly.aof.manifest`];
  const others = [
    'renamed-base.rdb',
    'appendonly.aof',
    'preamble.rdb',
    'commands.rdb',
    'commands.gz',
    'custom/',
  ];
  for (const source of [...inFolder, ...others]) {
    const result = await restoredKeys(source).catch(String);
    expect(`${source}: ${result}`).toMatch(/\(AOF\).*redis-cli --rdb/);
  }
  expect(await restoredKeys('data/dump.rdb')).toBe(2);
});

test('trailing bytes are refused if they could be data, and otherwise ignored', async () => {
  for (const rest of [read(increment), read('other.rdb'), Buffer.alloc(300, 'x')]) {
    write('trailing.rdb', read('one.rdb'), rest);
    await expect(restoredKeys('trailing.rdb')).rejects.toThrow(
      new RegExp(`after the end.*head -c ${read('one.rdb').length}".*redis-cli --rdb`),
    );
  }
  const message = 'Transfer finished with success.\n';
  for (const rest of ['\n', '\0'.repeat(3 << 20), '5f'.repeat(20), message]) {
    write('trailing.rdb', read('one.rdb'), Buffer.from(rest));
    expect(await restoredKeys('trailing.rdb')).toBe(2);
    expect((await open('trailing.rdb')).leftOut).toEqual(
      rest === message ? ['32 bytes after the end of the RDB data'] : [],
    );
  }
});

test('gzip and zstd files are restored under any name, also if they have several members', async () => {
  const file = read('large.rdb');
  const halves = [file.subarray(0, 5), file.subarray(5, 400_000), file.subarray(400_000)];
  const skippable = Buffer.from('502a4d180400000001020304', 'hex');
  const sources = {
    'plain.bak': [file],
    'dump.rdb.gz': [gzipSync(file)],
    'gzip.rdb': halves.map((half) => gzipSync(half)),
    'padded.gz': [gzipSync(file), Buffer.alloc(1000)],
    'dump.rdb.zst': [zstdCompressSync(file)],
    frames: halves.flatMap((half) => [skippable, zstdCompressSync(half)]),
    'twice.gz.gz': [gzipSync(gzipSync(file))],
  };
  for (const [name, pieces] of Object.entries(sources)) {
    write(name, ...pieces);
    expect([name, await restoredKeys(name)]).toEqual([name, 3]);
  }
  write('packed/1.rdb.gz', gzipSync(read('one.rdb')));
  write('packed/2.rdb.zst', zstdCompressSync(read('other.rdb')));
  expect(await restoredKeys('packed/')).toBe(3);
});

test('a damaged compressed file is refused', async () => {
  for (const whole of [gzipSync(read('large.rdb')), zstdCompressSync(read('large.rdb'))]) {
    const changed = Buffer.from(whole);
    changed[whole.length >> 1] ^= 1;
    for (const bytes of [changed, whole.subarray(0, 6), whole.subarray(0, -20)]) {
      write('damaged', bytes);
      await expect(restoredKeys('damaged')).rejects.toMatchObject({ code: 'Damaged' });
    }
  }
});

test.for([
  ['tar -cf - one.rdb', 'is a tar archive: unpack it with "tar -xf packed"'],
  ['tar -czf - one.rdb', 'contains a tar archive: unpack it with "tar -xf packed"'],
  ['bzip2 -c one.rdb', 'is a bzip2 file: unpack it with "bzip2 -dk packed"'],
  ['xz -c one.rdb', 'is an xz file'],
  ['lz4 -c one.rdb', 'is an lz4 file'],
  ['zip - one.rdb', 'is a zip archive: unpack it with "unzip packed"'],
  ['base64 one.rdb', 'is a base64 file'],
])(
  'the output of "%s" is refused with the command that unpacks it',
  async ([line, error], { skip }) => {
    const [program, ...words] = line.split(' ');
    const { stdout, status } = spawnSync(program, words, { cwd: root });
    skip(status === null, `${program} is not installed`);
    write('archive/packed', stdout);
    await expect(restoredKeys('packed', 'archive')).rejects.toThrow(error);
  },
);

test('keys in a database above 15 are refused', async () => {
  write('high.rdb', new RdbFile().set('a', 'v').op(254, 16).set('b', 'v').end());
  await expect(restoredKeys('high.rdb')).rejects.toThrow(/1 keys in database 16.*SWAPDB/);
});

test('the check refuses a source that the new cluster cannot hold', async () => {
  const check = (manifest: string, cluster: Partial<CheckTask> = {}): Promise<void> => {
    const task: CheckTask = {
      task: 'check',
      store: { kind: 'folder', path: root },
      encryptionKeyFile: '',
      manifest,
      shards: [{ name: '0001', slots: [[0, 16383]] }],
      engineVersion: '7.2',
      clusterMode: true,
      maxmemoryBytes: 1 << 30,
      expiry: 'keep',
      nowMs: Date.now(),
      ...cluster,
    };
    return checkRestore(task, new FolderStore(root), () => undefined);
  };
  const library = (code: string): Uint8Array =>
    new RdbFile().bytes(245).string(`#!lua name=lib\n${code}`).end();
  write('valkey.rdb', library("local api = server api.register_function('f', function() end)"));
  write('huge-library.rdb', library(' '.repeat(16 << 20)));
  // One string with an empty key, in a version without a checksum.
  write(
    '48-mib.rdb',
    new RdbFile(4).op(0, 0, 48 << 20).out.copy(),
    Buffer.alloc(48 << 20),
    Buffer.of(255),
  );
  write('database.rdb', new RdbFile().op(254, 1).set('k', 'v').end());
  await expect(check('valkey.rdb')).rejects.toThrow(/library lib .*engineVersion: "7.3"/);
  await expect(check('huge-library.rdb')).rejects.toThrow(/16 MiB.*FUNCTION DELETE/);
  await expect(check('database.rdb')).rejects.toThrow('clusterMode: false');
  await expect(check('48-mib.rdb', { maxmemoryBytes: 1 << 20 })).rejects.toThrow('add memory');
  await check('valkey.rdb', { engineVersion: '7.3' });
  await check('database.rdb', { clusterMode: false });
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
  '2.rdb.xz',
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
