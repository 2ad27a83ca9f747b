/** Tests RDB content other than ordinary keys: module data, databases, metadata, functions and expiring hash fields. */
import { expect, test } from 'vitest';
import { exportRdb, loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1, utf8 } from '#base/bytes.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { sealed } from '#storage/rdb/testing/forms.ts';
import { RECENT_SAMPLES } from '#storage/rdb/testing/recent-samples.ts';

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const LIBRARY = "#!lua name=mylib\nredis.register_function('f', function() end)";

function moduleId(name: string): bigint {
  return (
    Array.from(name).reduce((id, letter) => id * 64n + BigInt(LETTERS.indexOf(letter)), 0n) * 1024n
  );
}

test('module data is skipped and counted by type', () => {
  const file = new RdbFile()
    .bytes(247)
    .integer(moduleId('TSDB-TYPE'))
    .bytes(2, 2, 5)
    .string('name')
    .bytes(0)
    // A search module without indexes.
    .bytes(247)
    .integer(moduleId('ft_index0'))
    .bytes(2, 2, 2, 0, 0)
    .set('a', '1')
    .expiry(5_000_000);
  for (const key of ['j1', 'j2']) {
    file.bytes(7).string(key).integer(moduleId('TSDB-TYPE')).bytes(5).string('{}');
    file
      .bytes(1, 7, 2)
      .integer(2n ** 63n)
      .bytes(3, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0);
  }
  file.bytes(7).string('b').integer(moduleId('MBbloomCF')).bytes(0).set('z', '2');
  const { driver, content } = loadRdb(file.end(), { pieceBytes: () => 3 });
  expect([...driver.describeAll().keys()].sort()).toEqual(['a', 'z']);
  expect(driver.find('z')?.expiresAtMs).toBe(0);
  expect(content.modules).toEqual([
    { type: 'TSDB-TYPE', keys: 2, others: 1 },
    { type: 'MBbloomCF', keys: 1, others: 0 },
  ]);
});

test('keys in databases that the target does not have are skipped and counted', () => {
  const file = new RdbFile().op(254, 0).set('k', 'zero').op(254, 3).set('k', 'three');
  file.bytes(1).string('l').bytes(2).string('a').string('b').op(254, 16).set('k', 'beyond');
  const bytes = file.end();
  const { driver, content } = loadRdb(bytes, { databases: 1 });
  expect([driver.keyspace.size, driver.get('k')]).toEqual([1, 'zero']);
  expect([content.records, content.keysOfOtherDatabases]).toEqual([1, 3]);
  const all = loadRdb(bytes);
  expect(all.driver.keyspace.databases().map(({ number, keys }) => [number, keys])).toEqual([
    [0, 1],
    [3, 2],
  ]);
  expect(all.content.databases.map(({ number, keys }) => [number, keys])).toEqual([
    [0, 1],
    [3, 2],
    [16, 1],
  ]);
});

test('auxiliary fields, functions, slot information and access statistics are parsed', () => {
  const file = new RdbFile(11)
    .bytes(250)
    .string('redis-ver')
    .string('7.2.4')
    .bytes(250)
    .string('whatever')
    .bytes(0xc0, 7)
    .bytes(250)
    .string('used-mem')
    .bytes(0xc1, 0, 8)
    .bytes(245)
    .string(LIBRARY)
    .op(254, 0)
    .op(251, 4, 1)
    .op(244, 12, 1, 0)
    .op(248, 100)
    .set('idle', 'v')
    .op(249, 9)
    .set('frequent', 'v')
    .bytes(253, 0, 0, 0, 1)
    .set('seconds', 'v')
    .set('new', 'v');
  const { driver, content } = loadRdb(file.end());
  const { keyspace } = driver;
  const { version, writer, memoryBytes } = content;
  expect([version, writer, memoryBytes]).toEqual([11, 'redis 7.2.4', 2048]);
  expect(keyspace.libraries.all).toEqual(
    new Map([['mylib', { name: 'mylib', source: utf8(LIBRARY) }]]),
  );
  keyspace.peek(fromLatin1('idle'), 0, 4);
  expect(keyspace.accessedAtSeconds).toBe(900);
  keyspace.peek(fromLatin1('new'), 0, 3);
  expect(keyspace.accessedAtSeconds).toBe(1000);
  expect(driver.find('seconds')?.expiresAtMs).toBe(2 ** 24 * 1000);
});

test('a file without a checksum and a file without keys are accepted', () => {
  const file = new RdbFile().set('k', 'v').end();
  file.fill(0, -8);
  expect(loadRdb(file).driver.get('k')).toBe('v');
  expect(loadRdb(new RdbFile().end()).content.records).toBe(0);
});

test('hash field expiry times are exported and imported in the Redis 7.4 encodings', async () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  for (const [key, size] of [
    ['small', 3],
    ['large', 700],
  ] as const) {
    for (let i = 0; i < size; i++) driver.hashSet(key, `f${i}`, `v${i}`);
    driver.hashExpire(key, 'f0', 3_000_000);
    driver.hashExpire(key, 'f2', 2_500_000);
  }
  const back = loadRdb(await exportRdb(keyspace, 12)).driver;
  expect(back.describeAll()).toEqual(driver.describeAll());
  expect(back.keyspace.digest()).toBe(keyspace.digest());
  expect([back.encodingOf('small'), back.encodingOf('large')]).toEqual(['listpackex', 'hashtable']);
  // (field, value, expiry time) triples. Each entry is followed by its length.
  const entries = ['f', 'v', '0', 'g', 'w', '5000'].flatMap((text) => {
    const bytes = /^\d/.test(text)
      ? [0xf1, Number(text) & 0xff, Number(text) >> 8]
      : [0x81, text.charCodeAt(0)];
    return [...bytes, bytes.length];
  });
  const listpack = [7 + entries.length, 0, 0, 0, 6, 0, ...entries, 0xff];
  const file = new RdbFile(12).bytes(25).string('h').bytes(0x88, 0x13, 0, 0, 0, 0, 0, 0);
  file.string(String.fromCharCode(...listpack));
  const loaded = loadRdb(file.end()).driver;
  loaded.keyspace.nowMs = 1;
  expect(loaded.find('h')?.value).toEqual({
    type: 'hash',
    fields: new Map([
      ['f', 'v'],
      ['g', 'w'],
    ]),
    times: new Map([['g', 5000]]),
  });
});

test('an export to an older RDB version drops field expiry times and omits expired fields', async () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  for (const field of ['stays', 'expires', 'is past']) driver.hashSet('h', field, 'v');
  driver.hashExpire('h', 'expires', 2_000_000);
  driver.hashExpire('h', 'is past', 1_500_000);
  driver.hashSet('gone', 'f', 'v');
  driver.hashExpire('gone', 'f', 1_400_000);
  keyspace.nowMs = 1_600_000;
  const back = loadRdb(await exportRdb(keyspace, 10)).driver;
  expect(back.find('h')).toEqual({
    expiresAtMs: 0,
    value: {
      type: 'hash',
      fields: new Map([
        ['stays', 'v'],
        ['expires', 'v'],
      ]),
      times: new Map(),
    },
  });
  expect(back.keyspace.size).toBe(1);
});

test('shifting expiry times preserves the TTLs from when the file was created', () => {
  const made = (): RdbFile => new RdbFile(12).bytes(250).string('ctime').string('900');
  const fill = (file: RdbFile): Uint8Array => {
    file.expiry(1_000_500).set('k', 'v').set('stays', 'v').expiry(800_000).set('past', 'v');
    // The earliest expiry time is 901000.
    file.bytes(24).string('h').bytes(0x88, 0xbf, 0x0d, 0, 0, 0, 0, 0).bytes(2);
    return file.bytes(1).string('f').string('v').bytes(0).string('g').string('v').end();
  };
  const { driver, content } = loadRdb(fill(made()), { shifts: true });
  expect(content.createdAtMs).toBe(900_000);
  expect(driver.keyspace.nowMs).toBe(1_000_000);
  expect(['k', 'stays'].map((key) => driver.find(key)?.expiresAtMs)).toEqual([1_100_500, 0]);
  expect(driver.find('h')?.value).toMatchObject({ times: new Map([['f', 1_001_000]]) });
  expect(driver.find('past')).toBeNull();
  expect(loadRdb(fill(made())).driver.find('k')?.expiresAtMs).toBe(1_000_500);
  // This file has no creation time.
  const timeless = loadRdb(fill(new RdbFile(12)), { shifts: true });
  expect(timeless.content.createdAtMs).toBe(0);
  expect(timeless.driver.find('k')?.expiresAtMs).toBe(1_000_500);
});

test('a file of any version is accepted if its types are known', () => {
  for (const version of [5, 13, 15, 79, 80, 81]) {
    expect(loadRdb(new RdbFile(version).set('k', 'v').end()).driver.get('k')).toBe('v');
  }
});

test('the recent encodings load from chunks of any size, and the skipped state is reported', () => {
  const { valkeyHash, ...ofRedis } = RECENT_SAMPLES;
  const file = new RdbFile(14);
  for (const [key, sample] of Object.entries(ofRedis)) file.value(key, sample);
  // Key metadata: one class with a string and an integer.
  file.expiry(5_000_000).bytes(243, 1, 1, 2, 3, 4, 5).string('tag').bytes(2, 9, 0);
  const bytes = file.set('tagged', 'v').set('plain', 'v').end();
  const { driver, content } = loadRdb(bytes, { pieceBytes: () => 1 });
  expect(driver.keyspace.digest()).toBe(loadRdb(bytes).driver.keyspace.digest());
  expect(driver.find('tagged')?.expiresAtMs).toBe(5_000_000);
  expect(content.omissions).toEqual([
    {
      kind: 'stream-producers',
      description: 'the deduplication state of XADD IDMP (key "idempotentStream4" and 1 more)',
    },
    { kind: 'key-metadata', description: 'the metadata that modules attached (key "tagged")' },
  ]);
  expect(content.visibleOmissions).toEqual([expect.stringContaining('"tagged"')]);
  const valkey = loadRdb(new RdbFile(80).value('h', valkeyHash).end(), { pieceBytes: () => 1 });
  expect(valkey.driver.find('h')?.value).toMatchObject({ times: new Map([['a', 4e12]]) });
  for (const key of Object.keys(ofRedis).filter((name) => name.endsWith('Hash'))) {
    expect(driver.find(key)).toEqual(valkey.driver.find('h'));
  }
});

test('an expiry time above 2^53 ms is capped on import and on export', async () => {
  const latest = [252, 255, 255, 255, 255, 255, 255, 255, 127];
  const { driver } = loadRdb(
    new RdbFile()
      .bytes(...latest)
      .set('k', 'v')
      .end(),
  );
  expect(driver.find('k')?.expiresAtMs).toBe(Number.MAX_SAFE_INTEGER);
  driver.keyspace.setExpiry(fromLatin1('k'), 0, 1, 2 ** 60);
  const back = loadRdb(await exportRdb(driver.keyspace, 11)).driver;
  expect(back.find('k')?.expiresAtMs).toBe(Number.MAX_SAFE_INTEGER);
});

test('the checksum covers all preceding bytes', () => {
  const file = new RdbFile().set('k', 'v').end();
  expect(sealed(file.slice(0, -8))).toEqual(file);
});
