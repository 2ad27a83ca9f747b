import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { BlockWriter } from './block-writer.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  encodeHead,
  MAGIC,
  MAX_PAYLOAD_BYTES,
  SnapshotCorruptError,
} from './format.ts';
import { readSnapshotHead, SnapshotReader } from './reader.ts';
import { fileOf, HEAD } from './testing/file.ts';

/** Returns the reason why the file is invalid, or null if it is valid. */
function faultOf(file: Uint8Array, keyspace = new Driver('replica').keyspace): string | null {
  const reader = new SnapshotReader(keyspace);
  try {
    reader.push(file);
    reader.end();
    return null;
  } catch (error) {
    if (!(error instanceof SnapshotCorruptError)) throw error;
    invariant(
      error.offset >= 0 && error.offset <= file.length,
      'the error offset is within the file',
    );
    return error.what;
  } finally {
    if (keyspace.size > 0) keyspace.clear();
  }
}

function smallFile(): Uint8Array {
  const driver = new Driver('primary');
  driver.set('s', 'value', 2_000_000);
  driver.hashSet('h', 'field', 'value');
  driver.setAdd('set', 'member');
  driver.sortedSetAdd('z', 1.5, 'member');
  for (const element of ['a', 'bb', '']) driver.push('l', false, element);
  for (let i = 0; i < 70; i++) driver.setAdd('large', String(i));
  return fileOf(driver.keyspace);
}

test('every flipped bit is detected', () => {
  const file = smallFile();
  expect(faultOf(file)).toBe(null);
  const { keyspace } = new Driver('replica');
  for (let bit = 0; bit < file.length * 8; bit++) {
    const damaged = file.slice();
    damaged[bit >> 3] ^= 1 << (bit & 7);
    expect({ bit, fault: faultOf(damaged, keyspace) }).not.toEqual({ bit, fault: null });
  }
});

test('a truncated file and trailing bytes are detected', () => {
  const file = smallFile();
  const { keyspace } = new Driver('replica');
  for (let length = 0; length < file.length; length++) {
    expect(faultOf(file.subarray(0, length), keyspace)).toBe('unexpected end of file');
  }
  const longer = new Uint8Array(file.length + 1);
  longer.set(file);
  expect(faultOf(longer)).toBe('unexpected data after the trailer');
});

test('missing, reordered, repeated and foreign blocks are detected', () => {
  const driver = new Driver('primary');
  for (let i = 0; i < 400; i++) driver.set(`k${i}`, 'v'.repeat(1000));
  const file = fileOf(driver.keyspace);
  const other = fileOf(driver.keyspace, { ...HEAD, index: HEAD.index + 1 });
  const [head, first, second, ...rest] = blocksOf(file);
  const join = (...blocks: Uint8Array[]): Uint8Array =>
    new Uint8Array(blocks.flatMap((b) => [...b]));
  expect(faultOf(join(head, first, second, ...rest))).toBe(null);
  expect(faultOf(join(head, second, first, ...rest))).toBe('block checksum mismatch');
  expect(faultOf(join(head, second, ...rest))).toBe('block checksum mismatch');
  expect(faultOf(join(head, first, first, second, ...rest))).toBe('block checksum mismatch');
  expect(faultOf(join(head, blocksOf(other)[1], second, ...rest))).toBe('block checksum mismatch');
});

/** Splits a file into the preamble with the head, followed by each block. */
function blocksOf(file: Uint8Array): Uint8Array[] {
  const view = new DataView(file.buffer, file.byteOffset);
  const blocks: Uint8Array[] = [];
  let start = 0;
  for (let at = 12; at < file.length; start = at) {
    at += 12 + view.getUint32(at, true);
    blocks.push(file.subarray(start, at));
  }
  return blocks;
}

test('the result does not depend on how the input is split', () => {
  const seed = 7;
  const random = new Prng(seed);
  const driver = new Driver('primary');
  const changes = new RandomChanges(driver, random, { keys: 50, elements: 500, drops: false });
  for (let i = 0; i < 5000; i++) changes.change();
  const file = fileOf(driver.keyspace);
  for (const most of [1, 13, 5000, 200_000]) {
    const reader = new SnapshotReader(new Driver('replica').keyspace);
    for (let at = 0; at < file.length;) {
      const count = 1 + random.below(most);
      reader.push(file.slice(at, at + count));
      at += count;
    }
    expect(reader.end().digest).toBe(driver.keyspace.digest());
  }
});

test('the head can be read from a prefix of the file', () => {
  const file = smallFile();
  const end = blocksOf(file)[0].length;
  expect(readSnapshotHead(file.subarray(0, end - 1))).toBe(null);
  expect(readSnapshotHead(file.subarray(0, end))).toEqual(HEAD);
  expect(readSnapshotHead(file)).toEqual(HEAD);
  const empty = { ...HEAD, settings: new Uint8Array(0), configIndex: 0 };
  expect(readSnapshotHead(fileOf(new Driver('primary').keyspace, empty))).toEqual(empty);
  const large = { ...HEAD, settings: new Uint8Array(3_000_000).fill(7) };
  expect(readSnapshotHead(fileOf(new Driver('primary').keyspace, large))).toEqual(large);
  expect(() => readSnapshotHead(new Uint8Array(12))).toThrow('not a Holdfast snapshot file');
});

/** Builds a file with valid checksums and the given data block payloads. */
function forged(payloads: readonly Uint8Array[]): Uint8Array {
  const parts: Uint8Array[] = [MAGIC, new Uint8Array([1, 0, 0, 0])];
  const out = new BlockWriter((bytes) => {
    parts.push(bytes.slice());
  }, BLOCK_DATA);
  out.head(encodeHead(HEAD), BLOCK_HEAD);
  for (const payload of payloads) {
    out.reserve(payload.length);
    out.view(new DataView(payload.buffer, payload.byteOffset), 0, payload.length);
    out.flush();
  }
  out.setKind(BLOCK_TRAILER);
  for (let i = 0; i < 10; i++) out.int32(0);
  out.flush();
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

test('garbage with valid checksums is rejected quickly, without allocating the lengths that it claims', () => {
  const seed = 21;
  const random = new Prng(seed);
  const { keyspace } = new Driver('replica');
  const valid = blocksOf(smallFile())[1].subarray(12);
  for (let round = 0; round < 2000; round++) {
    // Use random bytes, or valid ops with a few bytes changed.
    const payload = round % 2 === 0 ? valid.slice() : new Uint8Array(1 + random.below(300));
    const changes = round % 2 === 0 ? 1 + random.below(4) : payload.length;
    for (let i = 0; i < changes; i++) payload[random.below(payload.length)] = random.below(256);
    expect(faultOf(forged([payload]), keyspace)).not.toBe(null);
  }
  const noise = new Uint8Array(MAX_PAYLOAD_BYTES).fill(0x80);
  expect(faultOf(forged([noise]))).not.toBe(null);
});

test('after an error, the reader throws the same error on every call', () => {
  const reader = new SnapshotReader(null);
  const file = smallFile();
  file[0] ^= 1;
  const fault = { code: 'SNAPSHOT_CORRUPT', offset: 0, what: 'not a Holdfast snapshot file' };
  expect(() => reader.push(file)).toThrow(expect.objectContaining(fault));
  expect(() => reader.push(file)).toThrow(expect.objectContaining(fault));
  expect(() => reader.end()).toThrow(expect.objectContaining(fault));
});

test('random bytes are rejected', () => {
  const random = new Prng(8);
  for (let round = 0; round < 200; round++) {
    const bytes = new Uint8Array(random.below(5000));
    for (let i = 0; i < bytes.length; i++) bytes[i] = random.below(256);
    if (round % 2 === 0) bytes.set(MAGIC.subarray(0, bytes.length));
    expect(faultOf(bytes)).not.toBe(null);
  }
});

test('each kind of invalid op is rejected with a specific message', () => {
  const op = (...bytes: number[]): string | null => faultOf(forged([new Uint8Array(bytes)]));
  const key = [0, 0, 0, 1, 0x6b];
  expect(op(0)).toBe('unknown value type');
  expect(op(7, ...key, 99, 1, 0)).toBe('extended type 99 requires a newer version of Holdfast');
  expect(op(7, ...key, 1, 0)).toBe('invalid extended type number 1');
  expect(op(7, ...key, 7, 0)).toBe('invalid extended type number 7');
  expect(op(7, ...key)).toBe('truncated value');
  expect(op(1 | (3 << 3), ...key, 0)).toBe('unknown value encoding');
  expect(op(1 | (1 << 5), 0, 0, 0, 0, 0, 0, 0, 0, ...key, 0)).toBe('invalid expiry time');
  expect(op(1, ...key, 5, 1)).toBe('truncated value');
  expect(op(1, ...key, 0xff, 0xff, 0xff, 0xff, 0x7f)).toBe('long string is missing its data');
  expect(op(4, ...key, 0)).toBe('collection has no elements');
  expect(op(4, ...key, 2, 1, 0x61, 1, 0x61)).toBe('duplicate key, field or member');
  expect(op(1, ...key, 0, 1, ...key, 0)).toBe('duplicate key, field or member');
  expect(op(5, ...key, 1, 0, 0, 0, 0, 0, 0, 0xf8, 0x7f, 0)).toBe('sorted set score is NaN');
  expect(op(6, ...key, 1, 3, 4, 1, 2)).toBe('invalid or duplicate stream element');
  expect(op(6, ...key, 1, 1, 9)).toBe('invalid or duplicate stream element');
  expect(op(0x84, 0, 1, 0, 0)).toBe('part belongs to no large value');
  expect(op(0x44, ...key, 2, 0x84, 0, 0, 0)).toBe('part of a large value has no elements');
  expect(op(0x44, ...key, 2, 0x84, 0, 3, 0)).toBe(
    'collection has more elements than its declared size',
  );
  expect(op(0x44, ...key, 2, 0x84, 0, 1, 0, 0)).toBe('large value is incomplete');
  expect(op(0x41, ...key, 5)).toBe('invalid value size');
  expect(op(0x41, ...key, 0xff, 0xff, 0xff, 0xff, 0x7f)).toBe('invalid value size');
  expect(op(0x41, ...key, 0x81, 0x80, 1, 0x81, 0, 0, 1, 0, 0)).toBe(
    'string chunk has the wrong length',
  );
  expect(op(0x41, ...key, 0x81, 0x80, 1, 0x81, 0, 2, 1, 0, 0)).toBe(
    'string chunk is past the end of the string',
  );
  expect(op(0xc0, 1, 7)).toBe('large value is incomplete');
  expect(op(0xc0, 1, 7, 1, ...key, 0)).toBe('string fragment belongs to no record');
  expect(op(0xc1, 1, 7)).toBe('unknown operation code');
  expect(op(0xc0, 0)).toBe('invalid string fragment length');
  expect(op(1, ...key, 0)).toBe('counts or digest in the trailer do not match the content');
  expect(op(1, 0, 0, 0, ...Array.from({ length: 9 }, () => 0x80))).toBe(
    'integer encoding is too long',
  );
});
