/** Tests invalid and very large hash templates. test/conformance/redis-8.10 has the output of a real server. */
import { expect, test } from 'vitest';
import { loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { latin1 } from '#base/bytes.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { MAX_TEMPLATE_BYTES } from '#storage/rdb/encodings/hash-templates.ts';
import { length, listpack, payloadOf, row, string } from '#storage/rdb/testing/forms.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';
import { importRdb, planImport } from './import.ts';
import { OPCODE } from './opcodes.ts';

const MIB = 2 ** 20;
const TERMS = { databases: 1, nowMs: 0, shifts: false };

function withTemplate(names: readonly string[], file = new RdbFile(15), id = 5): RdbFile {
  file.op(OPCODE.hashTemplate, id, names.length);
  for (const name of names) file.string(name);
  return file;
}

function withHash(file: RdbFile, entries: readonly string[], key = 'k'): RdbFile {
  return file
    .bytes(RDB_TYPE.hashTemplateListpackRef)
    .string(key)
    .string(latin1(listpack(entries)));
}

function sourceOf(file: RdbFile): () => AsyncIterable<Uint8Array> {
  const bytes = file.end();
  return async function* () {
    yield await Promise.resolve(bytes);
  };
}

test.each([
  ['unknown hash template', withHash(withTemplate(['a']), ['6', 'v'])],
  ['unknown hash template', withHash(withTemplate(['a']), ['five', 'v'])],
  ['unknown hash template', withHash(withTemplate(['a']), ['-5', 'v'])],
  ['unknown hash template', withTemplate(['a']).bytes(32).string('k').bytes(6).string('v')],
  ['different numbers of fields', withHash(withTemplate(['a']), [])],
  ['different numbers of fields', withHash(withTemplate(['a', 'b']), ['5', 'v'])],
  ['different numbers of fields', withHash(withTemplate(['a']), ['5', 'v', 'w'])],
  ['duplicate or unsorted fields', withTemplate(['a', 'a'])],
  ['duplicate or unsorted fields', withTemplate(['a', 'b', 'a'])],
  ['a hash template is empty', withTemplate([])],
  ['duplicate hash template', withTemplate(['b'], withTemplate(['a']))],
  ['the file is truncated', new RdbFile(15).op(OPCODE.hashTemplate, 5, 2 ** 31 - 1)],
])('a corrupt file is refused with "%s" (%#)', (fault, file) => {
  const bytes = fault.includes('truncated') ? file.out.copy() : file.end();
  expect(() => loadRdb(bytes)).toThrow(fault);
});

test.each([
  ['a reference', 30, [row(listpack(['0', 'v']))]],
  ['a reference', 32, [length(0), string('v')]],
  ['a duplicate field', 29, [length(0), row(listpack(['a', 'a'])), row(listpack(['0', 'v', 'w']))]],
  ['a duplicate field', 31, [length(1), length(2), ...['a', 'a', 'v', 'w'].map((s) => string(s))]],
  ['too many values', 29, [length(0), row(listpack(['a'])), row(listpack(['0', 'v', 'w']))]],
  ['too few values', 29, [length(0), row(listpack(['a', 'b'])), row(listpack(['0', 'v']))]],
  ['too few values', 31, [length(0), row(listpack(['a', 'b'])), string('v')]],
  ['no fields', 31, [length(1), length(0)]],
  ['an unknown encoding', 31, [length(2), row(listpack(['a'])), string('v')]],
])('RESTORE refuses %s in type %i and keeps the old value', (_, type, parts) => {
  const engine = new Engine();
  engine.call('SET', 'k', 'old');
  const reply = engine.call('RESTORE', 'k', '0', payloadOf(type, 15, parts), 'REPLACE');
  expect([reply, engine.call('GET', 'k')]).toEqual(['-ERR Bad data format\r\n', '$3\r\nold\r\n']);
});

test('templates above the memory limit are refused with a remedy', () => {
  const file = new RdbFile(15);
  const name = new Uint8Array(MIB);
  for (let id = 0; id < MAX_TEMPLATE_BYTES / MIB; id++)
    file.op(OPCODE.hashTemplate, id, 1, MIB).out.raw(name);
  expect(() => loadRdb(file.out.written)).toThrow(
    expect.objectContaining({
      what: 'the hash templates exceed 64 MiB',
      remedy: expect.stringContaining('copy the keys') as unknown,
    }),
  );
});

test('the estimate counts the field names of every key, and the import buffers only a few keys', async () => {
  const keys = 200;
  const nameBytes = 200_000;
  const file = withTemplate(['n'.repeat(nameBytes)]);
  for (let i = 0; i < keys; i++) withHash(file, ['5', 'v'], `k${i}`);
  const files = [sourceOf(file)];
  const plan = await planImport(files, TERMS);
  expect(sumOfSlots(plan.slotMemory.loaded, [[0, 16_383]])).toBeGreaterThan(keys * nameBytes);

  // A chunk with an invalid end fails as soon as it has been parsed, so the earlier output was not waiting in memory.
  file.out.length--;
  const damaged = [sourceOf(file.bytes(200).string('k'))];
  let bytes = 0;
  const consume = async (): Promise<void> => {
    for await (const piece of importRdb(damaged, plan)) bytes += piece.length;
  };
  await expect(consume()).rejects.toThrow('unknown value type');
  expect(plan.sizeBytes - bytes).toBeLessThan(8 * MIB);
});
