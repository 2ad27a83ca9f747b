/** Tests the import and export of JSON documents. The files are built from descriptions of the formats. */
import { expect, test } from 'vitest';
import { exportRdb, loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { parsePath } from '#storage/json/path/parser.ts';
import { mutate } from '#storage/json/testing/random-json.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import { load } from '#storage/snapshot/testing/file.ts';
import { RdbCorruptError } from './corrupt-error.ts';
import { importRdb, planImport } from './import.ts';

/** The ID of the type `ReJSON-RL` with encoding version 0. */
const MODULE_ID = 0x45e25238df912c00n;
const fromHex = (hex: string): string => latin1(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
const CBOR = fromHex(
  'a2 6161 87 f6 f5 20 1b7fffffffffffffff f93c00 fb3fb999999999999a 6122 6176 83 d855 44cdcccc3d d84d 42feff da00010000 42c03f',
);

function begin(version: number, key = 'k', file = new RdbFile()): RdbFile {
  return file
    .bytes(7)
    .string(key)
    .integer(MODULE_ID + BigInt(version));
}

function withString(version: number, content: string, key = 'k', file = new RdbFile()): RdbFile {
  return begin(version, key, file).bytes(5).string(content).bytes(0);
}

function textOf(keyspace: Keyspace, key = 'k'): string {
  expect(keyspace.find(fromLatin1(key), 0, key.length)).toBe('ReJSON-RL');
  return latin1(keyspace.apiOf(jsonType).textsAt(keyspace.found, parsePath('$'))[0]);
}

test.each([
  [
    0,
    '{"a":[null,-1,true,"x",2.0]}',
    begin(0)
      .op(2, 32, 2, 1, 2, 128, 5)
      .string('a')
      .op(2, 64, 2, 5, 2, 1, 2, 8, 2)
      .integer(-1n)
      .op(2, 16, 5)
      .string('1')
      .op(2, 2, 5)
      .string('x')
      .op(2, 4, 4)
      .bytes(0, 0, 0, 0, 0, 0, 0, 0x40, 0),
  ],
  [2, '[1]', begin(2).bytes(5).string('[ 1 ]').bytes(2, 0, 0)],
  [3, '42', begin(3).bytes(5, 0xc0, 42, 0)],
  [
    4,
    '{"a":[null,true,-1,9223372036854775807,1.0,0.1,"\\""],"v":[[0.1],[-2],[1.5]]}',
    withString(4, CBOR),
  ],
])('encoding version %i is imported', (_, expected, file) => {
  const { driver, content } = loadRdb(file.set('next', '1').end(), { pieceBytes: () => 3 });
  expect(textOf(driver.keyspace)).toBe(expected);
  expect(content).toMatchObject({ records: 2, modules: [] });
});

test.each([
  [3, '{', 'an invalid or oversized JSON document'],
  [4, '\x81'.repeat(10_000), 'an invalid or oversized JSON document'],
  [5, '', 'a JSON document of encoding version 5'],
])('an unusable document of version %i fails the import', (version, content, fault) => {
  expect(() => loadRdb(withString(version, content).end())).toThrow(
    `"k" in database 0 holds ${fault}`,
  );
});

test('mutated CBOR gives a valid document or a corruption error (seed 1)', () => {
  const random = new Prng(1);
  const failures: unknown[] = [];
  const alphabet = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
  for (let round = 0; round < 100; round++) {
    try {
      JSON.parse(
        textOf(loadRdb(withString(4, mutate(random, CBOR, alphabet)).end()).driver.keyspace),
      );
    } catch (error) {
      if (!(error instanceof RdbCorruptError)) failures.push(error);
    }
  }
  expect(failures).toEqual([]);
});

test.each([
  [2000, 20],
  [3, 30_000],
])('%i documents of %i elements survive an import and an export', async (count, length) => {
  const document = JSON.stringify({
    text: 'x'.repeat(length),
    list: Array.from({ length }, (_, id) => ({ id })),
  });
  const file = new RdbFile().expiry(5_000_000);
  for (let i = 0; i < count; i++) withString(3, document, `k${i}`, file);
  const bytes = file.end();
  const sources = [
    async function* () {
      yield await Promise.resolve(bytes);
    },
  ];
  const plan = await planImport(sources, { databases: 1, nowMs: 0, shifts: false });
  const snapshot = Buffer.concat(await Array.fromAsync(importRdb(sources, plan)));
  expect(plan.sizeBytes).toBe(snapshot.length);
  const { keyspace } = load(snapshot).driver;
  // The first expiry time allocates a block of the expiry heap.
  const baseline = loadRdb(new RdbFile().expiry(5_000_000).set('k', '').end()).driver.keyspace;
  const usedBytes = keyspace.memoryBytes - baseline.memoryBytes;
  expect(plan.slotMemory.loaded.reduce((sum, one) => sum + one) / usedBytes).toBeCloseTo(1, 1);
  const exported = loadRdb(await exportRdb(keyspace, 11)).driver.keyspace;
  expect([textOf(exported, 'k0'), exported.expiresAtMs]).toEqual([document, 5_000_000]);
  expect(exported.digest()).toBe(keyspace.digest());
});
