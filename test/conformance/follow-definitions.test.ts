/** Tests that a live migration copies function libraries and search indexes, and refuses unspecified results. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { openRdb } from '#backup/job/restore-source.ts';
import { ByteWriter } from '#base/bytes.ts';
import { ITEM, writeModuleType } from '#storage/rdb/modules/framing.ts';
import { follow, type Follower, run, startTestSource, untilMatch } from './following.ts';
import type { SourceNode } from './redis-sources.ts';

const MODULE_AUX = 247;
const MODULE_VALUE = 7;
const PATIENTLY = { timeout: 40_000 };

async function load({ client }: SourceNode, name: string, result: number): Promise<void> {
  const code = `#!lua name=${name}\nredis.register_function{function_name='${name}', callback=function() return ${result} end, flags={'no-writes'}}`;
  expect(await client.call('FUNCTION', 'LOAD', 'REPLACE', code)).toContain(name);
}

async function expectResult(target: Follower, name: string, reply: RegExp): Promise<void> {
  await untilMatch(() => target.fence(), { result: 'ready' });
  await target.unfence();
  const replies = await target.call('FCALL_RO', name, '0');
  expect(replies).toEqual([expect.stringMatching(reply), expect.stringMatching(reply)]);
}

test('every target shard gets the libraries of all primaries, and a conflict prevents the cutover', async () => {
  const source = await startTestSource({ mode: 'cluster' });
  const [first, second, third] = source.primaries;
  await load(third, 'billing', 1);
  const target = await follow(source, { shards: 2 });
  await expectResult(target, 'billing', /^:1/);

  await load(second, 'billing', 2);
  const message = expect.stringContaining('library billing differs');
  await untilMatch(() => target.status(), { error: { code: 'LibraryConflict', message } });
  expect(await target.fence()).toMatchObject({ result: 'refused', message });
  await target.restart(async () => {
    await run(third, 'FUNCTION FLUSH');
  });
  await expectResult(target, 'billing', /^:2/);

  await load(first, 'search', 3);
  await run(second, 'FUNCTION DELETE billing');
  await expectResult(target, 'search', /^:3/);
  await expectResult(target, 'billing', /^-ERR Function not found/);
  expect(target.status()?.streams).toHaveLength(3);
});

test.each([
  ['SORT ids BY city:* ALPHA LIMIT 1 1 STORE page', 'SORT "ids" "page"'],
  [
    'GEOSEARCHSTORE page shops FROMLONLAT 1 1 BYRADIUS 900 km COUNT 2',
    'GEOSEARCHSTORE "page" "shops"',
  ],
  ['ZREMRANGEBYLEX mixed [a [b', 'ZREMRANGEBYLEX "mixed"'],
  ['ZRANGESTORE page mixed [c [d BYLEX', 'ZRANGESTORE "page" "mixed"'],
])(
  '%s with an unspecified result stops the following and names the key',
  async (command, named) => {
    const source = await startTestSource({});
    const [primary] = source.primaries;
    const target = await follow(source);
    await run(
      primary,
      'RPUSH ids 1 2 3',
      'MSET city:1 Oslo city:2 Bern city:3 Oslo',
      'GEOADD shops 1 1 a 2 2 b 2 2 c',
      'ZADD mixed 1 a 2 c 3 b 4 d 5 e',
      'ZRANGESTORE all mixed - + BYLEX',
      'ZREMRANGEBYLEX mixed (d +',
      'SORT ids BY city:* ALPHA LIMIT 0 1 STORE first',
      'GEOSEARCHSTORE nearest shops FROMLONLAT 1 1 BYRADIUS 900 km COUNT 1',
    );
    await target.expectEqual(primary);
    await run(primary, command);
    expect((await target.untilStopped())?.message).toContain(`cannot apply ${named}`);
  },
);

test('only the auxiliary records of search modules are skipped, and their names are kept', async () => {
  const file = new RdbFile();
  for (const name of ['ft_index0', 'Vk-Search', 'graphdata']) {
    const type = new ByteWriter();
    writeModuleType(type, { name, version: 1 });
    file.bytes(MODULE_AUX, ...type.written, ITEM.unsigned, 1, ITEM.string);
    file.string(`in-${name}\0`).bytes(ITEM.end);
  }
  const bytes = file.set('a', '1').end();
  const folder = { location: 'memory', read: () => Readable.from([bytes]) };
  const options = { manifest: 'dump', expiry: 'keep', nowMs: 1 } as const;
  expect(await openRdb(folder, ['dump'], options, true)).toMatchObject({
    leftOut: ['the auxiliary data of the module type graphdata'],
    searchNames: ['in-ft_index0'],
  });
});

test.each([true, false])(
  'suggestion keys are named in an import (followed: %s)',
  async (isFollowed) => {
    const type = new ByteWriter();
    writeModuleType(type, { name: 'trietype0', version: 2 });
    const file = new RdbFile().bytes(MODULE_VALUE).string('names');
    const bytes = file.bytes(...type.written, ITEM.unsigned, 0, ITEM.end).end();
    const folder = { location: 'memory', read: () => Readable.from([bytes]) };
    const options = { manifest: 'dump', expiry: 'keep', nowMs: 1 } as const;
    expect((await openRdb(folder, ['dump'], options, isFollowed)).leftOut).toEqual([
      '1 keys of the module type trietype0 (the suggestions of FT.SUGADD)',
    ]);
  },
);

type Reply = string | Reply[];

const SEARCH_INFO = 'module:name=search,ver=21005\r\ncmdstat_FT.DICTADD:calls=1,failed_calls=0\r\n';
const SYNONYMS: Reply = ['hello', ['greeting'], 'howdy', ['greeting']];

function encode(reply: Reply): string {
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  return `*${reply.length}\r\n${reply.map(encode).join('')}`;
}

/** Proxies a server, and answers as RediSearch does for indexes with these attributes. Returns the port. */
async function withSearch(port: number, indexes: Map<string, string[]>): Promise<number> {
  const infoOf = (name: string): Reply => [
    'index_name',
    name,
    'index_definition',
    ['key_type', 'HASH', 'prefixes', ['doc:']],
    'attributes',
    (indexes.get(name) ?? []).map((field) => field.split(' ')),
  ];
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    for (const socket of [client, upstream]) socket.on('error', () => client.destroy());
    client.on('close', () => upstream.destroy());
    upstream.pipe(client);
    client.on('data', (chunk: Buffer) => {
      const text = chunk.toString('latin1');
      const names = Array.from(text.matchAll(/FT\.INFO\r\n.*\r\n(.*)/g), ([, name]) => name);
      const dumps = text.match(/FT\.SYNDUMP/g) ?? [];
      if (text.includes('modules')) client.write(encode(SEARCH_INFO));
      else if (dumps.length > 0) client.write(dumps.map(() => encode(SYNONYMS)).join(''));
      else if (text.includes('FT._LIST')) client.write(encode([...indexes.keys()]));
      else if (names.length > 0) client.write(names.map((name) => encode(infoOf(name))).join(''));
      else upstream.write(chunk);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test('the indexes of the source are created with their synonyms, changed and dropped, and omissions are named', async () => {
  const source = await startTestSource({});
  const [primary] = source.primaries;
  const text = 'identifier t attribute t type TEXT WEIGHT 1';
  const vector =
    'identifier v attribute v type VECTOR algorithm FLAT data_type FLOAT32 dim 2 distance_metric L2';
  const indexes = new Map([
    ['docs', [text, vector, 'identifier g attribute g type GEO']],
    ['places', ['identifier g attribute g type GEOSHAPE coord_system SPHERICAL']],
  ]);
  await run(primary, 'HSET doc:1 t hello');
  const port = await withSearch(primary.port, indexes);
  const target = await follow({ ...source, config: { ...source.config, port } });
  const search = async (index: string): Promise<string> =>
    (await target.call('FT.SEARCH', index, 'howdy', 'NOCONTENT'))[0];
  await expect.poll(() => search('docs'), PATIENTLY).toContain('doc:1');
  expect(target.status()?.findings).toMatchObject([
    { code: 'IndexesSkipped', message: expect.stringMatching(/places \(.*spelling dictionaries/) },
  ]);

  await run(primary, 'HSET doc:2 v malformed');
  await target.expectEqual(primary);
  indexes.clear();
  indexes.set('renamed', [text]);
  await untilMatch(() => target.fence(), { result: 'ready' });
  expect(await target.call('FT._LIST')).toEqual([encode(['renamed'])]);
  await expect.poll(() => search('renamed'), PATIENTLY).toContain('doc:1');
});
