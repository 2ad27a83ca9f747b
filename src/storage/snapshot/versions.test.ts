import { expect, test } from 'vitest';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { BlockWriter } from './block-writer.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  encodeHead,
  MAGIC,
  MAY_BE_SKIPPED,
  readVersion,
  TRAILER_BYTES,
} from './format.ts';
import { readSnapshotHead, SnapshotReader } from './reader.ts';
import { fileOf, HEAD, load } from './testing/file.ts';

const OWNED = { ...HEAD, ownership: new Uint8Array([1, 0, 0, 0, 0xff, 0x3f, 7]) };

/** Builds an empty version 2 file with `section` appended to its head and, unless `kind` is 0, a block of that kind. */
function emptyFile(section: readonly number[], kind: number): Uint8Array {
  const parts: Uint8Array[] = [MAGIC, new Uint8Array([2, 0, 0, 0])];
  const out = new BlockWriter((bytes) => {
    parts.push(bytes.slice());
  }, BLOCK_DATA);
  out.head(new Uint8Array([...encodeHead(OWNED), ...section]), BLOCK_HEAD);
  if (kind !== 0) {
    out.setKind(kind);
    out.uint16(99);
  }
  out.setKind(BLOCK_TRAILER);
  for (let at = 0; at < TRAILER_BYTES; at++) out.uint8(0);
  out.flush();
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

function read(file: Uint8Array): unknown {
  const reader = new SnapshotReader(null);
  reader.push(file);
  reader.end();
  return reader.head;
}

test('a file is written in the oldest version that can represent its content', () => {
  const driver = new Driver('primary');
  driver.set('k', 'v');
  const first = fileOf(driver.keyspace);
  expect(readVersion(first)).toBe(1);
  expect(readSnapshotHead(first)).toEqual(HEAD);
  const second = fileOf(driver.keyspace, OWNED);
  expect(readVersion(second)).toBe(2);
  expect(readSnapshotHead(second)).toEqual(OWNED);
  expect(load(second).digest).toBe(load(first).digest);
  const third = fileOf(driver.keyspace, { ...OWNED, formatLevel: 2 });
  expect(readVersion(third)).toBe(3);
  expect(readSnapshotHead(third)).toEqual({ ...OWNED, formatLevel: 2 });
  const source = new Uint8Array([1, 2, 3]);
  const libraries = new Map([['lib', { name: 'lib', source }]]);
  const fourth = fileOf(driver.keyspace, { ...OWNED, formatLevel: 3, libraries });
  expect(readVersion(fourth)).toBe(4);
  expect(readSnapshotHead(fourth)).toEqual({ ...OWNED, formatLevel: 3, libraries });
});

test('unknown sections and blocks are skipped if marked as skippable, and rejected otherwise', () => {
  const section = (type: number): number[] => [type & 0xff, type >>> 8, 2, 0, 0, 0, 5, 5];
  expect(read(emptyFile([], 0))).toEqual(OWNED);
  expect(read(emptyFile(section(MAY_BE_SKIPPED + 9), 0))).toEqual(OWNED);
  expect(read(emptyFile([], MAY_BE_SKIPPED + 9))).toEqual(OWNED);
  expect(() => read(emptyFile(section(9), 0))).toThrow(
    'header section 9 requires a newer version of Holdfast',
  );
  expect(() => read(emptyFile([], 9))).toThrow('unexpected block of kind 9');
  expect(() => read(emptyFile([1, 0, 9, 0, 0, 0, 5], 0))).toThrow('malformed file header');
});
