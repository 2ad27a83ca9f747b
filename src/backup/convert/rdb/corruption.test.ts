/**
 * Tests that a modified, truncated or inconsistent RDB file causes an error with an offset and never loads as different
 * data.
 */
import { expect, test } from 'vitest';
import { NULL_VISITOR } from '#backup/convert/null-visitor.ts';
import { exportRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { addEntry, makePending } from '#storage/keyspace/testing/stream-model.ts';
import type { RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { drawSamples } from '#storage/rdb/testing/forms.ts';
import { RdbCorruptError } from './corrupt-error.ts';
import { RdbReader } from './reader.ts';

const NO_DAMAGE = /^nothing|outside/;

/**
 * Returns the fault that the reader reports for a file, or 'nothing'. Rethrows any error other than RdbCorruptError.
 */
function damageOf(file: Uint8Array, visitor: RecordVisitor | null = NULL_VISITOR): string {
  try {
    const open = () => (visitor === null ? new Driver('replica').keyspace.load() : visitor);
    const reader = new RdbReader({ open, databases: 16, nowMs: 0 });
    for (let at = 0; at < file.length; at += 4096) reader.push(file.subarray(at, at + 4096));
    reader.end();
  } catch (error) {
    if (!(error instanceof RdbCorruptError)) throw error;
    const isInFile = error.offset >= 0 && error.offset <= file.length;
    return isInFile ? error.what : 'damage outside of the file';
  }
  return 'nothing';
}

async function streams(): Promise<Uint8Array> {
  const { keyspace } = new Driver('primary');
  for (let i = 1; i <= 130; i++) addEntry(keyspace, 's', i * 3, `text ${i % 7}`);
  makePending(keyspace, 's', 20);
  return await exportRdb(keyspace, 11);
}

function drawn(seed: number): Uint8Array {
  const file = new RdbFile(11).op(254, 0).op(251, 20, 1).expiry(2_000_000);
  for (const [i, sample] of drawSamples(new Prng(seed)).entries()) file.value(`key ${i}`, sample);
  return file.end();
}

test('a file with any byte changed is rejected', async () => {
  const random = new Prng(7);
  for (const file of [await streams(), drawn(1), drawn(2), drawn(3)]) {
    expect(damageOf(file)).toBe('nothing');
    for (let round = 0; round < 150; round++) {
      const at = round < 12 ? round : random.below(file.length);
      const changed = file.slice();
      changed[at] ^= 1 << random.below(8);
      expect([at, damageOf(changed)]).toEqual([at, expect.not.stringMatching(NO_DAMAGE)]);
    }
  }
});

test('a file that is truncated at any offset or has trailing data is rejected', async () => {
  const random = new Prng(8);
  for (const file of [await streams(), drawn(4)]) {
    for (let round = 0; round < 150; round++) {
      const length = round < 12 ? round : random.below(file.length);
      expect([length, damageOf(file.slice(0, length))]).toEqual([length, 'the file is truncated']);
    }
    const longer = new Uint8Array(file.length + 257).fill(1);
    longer.set(file);
    expect(damageOf(longer)).toBe('unexpected data after the end marker');
  }
});

test('a huge declared length is rejected without allocating memory or looping over it', () => {
  const huge = [0x81, 0x00, 255, 255, 255, 255, 255, 255, 255];
  const many = [0x80, 0x7f, 0, 0, 0];
  const cases: [name: string, type: number, bytes: number[]][] = [
    ['string', 0, huge],
    ['set', 2, many],
    ['list', 1, huge],
    ['hash', 4, many],
    ['quicklist', 18, huge],
    ['stream', 21, huge],
    ['module', 7, [...huge, 5, ...huge]],
    ['compressed string', 0, [0xc3, 4, 0x80, 0x1d, 0xcd, 0x65, 0, 0, 0x61, 0xe0, 0xff]],
  ];
  for (const [name, type, bytes] of cases) {
    const file = new RdbFile()
      .bytes(type)
      .string('k')
      .bytes(...bytes);
    expect([name, damageOf(file.set('a', 'b').end())]).not.toEqual([name, 'nothing']);
  }
});

test('duplicate keys and members are rejected', () => {
  const twice = new RdbFile().set('k', 'v').set('k', 'w').end();
  expect(damageOf(twice, null)).toContain('duplicate key');
  const member = new RdbFile().bytes(2).string('s').bytes(2).string('m').string('m').end();
  expect(damageOf(member, null)).toContain('duplicate set member');
});

test('the error identifies a file that is not RDB, and content that is not supported', () => {
  expect(damageOf(new Uint8Array(100))).toBe('not an RDB file');
  expect(damageOf(fromLatin1('REDIS001x\xff'))).toBe('not an RDB file');
  const holding = (version: number, type: number): string =>
    damageOf(new RdbFile(version).op(254, 2).bytes(type).string('k\x1b"\x9b').string('v').end());
  expect(holding(14, 28)).toContain('key "k\\x1b\\x22\\x9b" in database 2 holds a Redis array');
  expect(holding(8, 6)).toContain('holds a module value');
  expect(holding(81, 29)).toContain('type 29 of Valkey RDB version 81');
  expect(holding(17, 33)).toContain('type 33 of Redis RDB version 17');
  expect(holding(81, 25)).toContain('type 25 of Valkey RDB version 81');
  expect(holding(80, 25)).toBe('invalid data: unknown value type');
  expect(holding(17, 241)).toBe('opcode 241 of Redis RDB version 17 is not supported');
  expect(holding(81, 242)).toBe('opcode 242 of Valkey RDB version 81 is not supported');
  expect(holding(15, 241)).toBe('invalid data: unknown opcode 241');
  expect(holding(80, 242)).toBe('invalid data: unknown opcode 242');
  expect(holding(80, 243)).toContain('importing slots');
});
