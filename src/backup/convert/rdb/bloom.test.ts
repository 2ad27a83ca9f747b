/** Tests the import and export of Bloom filters. The files are built from a description of the format. */
import { expect, test } from 'vitest';
import { exportRdb, loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { bloomType } from '#storage/keyspace/types/bloom/declaration.ts';

/** The ID of the type `MBbloom--` with encoding version 0. */
const MODULE_ID = 0x3016e5a289bef800n;
/** The filter of the example in Redis' manual for BF.SCANDUMP, which contains `item1`. */
const BITS = '\x01\b\0\x80\0\x04 \0';
const ERROR_RATE = Buffer.from('9a9999999999a93f', 'hex');
const BITS_PER_ITEM = Buffer.from('4af7d49edef01840', 'hex');

function fileWith({ version = 4, options = 5, logarithm = 0, bits = BITS } = {}): Uint8Array {
  return new RdbFile()
    .bytes(7)
    .string('k')
    .integer(MODULE_ID + BigInt(version))
    .op(2, 1, 2, 1, 2, options, 2, 2, 2, 10)
    .bytes(4, ...ERROR_RATE, 2, 5, 4, ...BITS_PER_ITEM)
    .op(2, 64, 2, logarithm, 5)
    .string(bits)
    .bytes(2, 1, 0)
    .end();
}

test("Redis' filter keeps its item, and is exported with the same bytes", async () => {
  const file = fileWith();
  const { keyspace } = loadRdb(file, { pieceBytes: () => 1 }).driver;
  expect(keyspace.find(fromLatin1('k'), 0, 1)).toBe('MBbloom--');
  const filter = keyspace.apiOf(bloomType).open(keyspace.found);
  const contains = (item: string): boolean => {
    filter.setItem(fromLatin1(item), 0, item.length);
    return filter.containsItem();
  };
  expect([contains('item1'), contains('item2')]).toEqual([true, false]);
  expect(latin1(await exportRdb(keyspace, 11))).toContain(latin1(file.subarray(9, -8)));
});

test.each([
  [{ version: 5 }, /key "k".*encoding version 5/],
  [{ options: 1 }, /key "k".*early RedisBloom/],
  [{ logarithm: 6 }, /key "k".*early RedisBloom/],
  [{ bits: 'short' }, /wrong size/],
])('a filter with %o is refused', (fields, message) => {
  expect(() => loadRdb(fileWith(fields))).toThrow(message);
});
