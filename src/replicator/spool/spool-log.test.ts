import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Spool } from './spool.ts';
import { SpoolLog } from './spool-log.ts';

const MAX_BYTES = 2 ** 20;
let dir = '';
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'holdfast-spool-'));
});
afterEach(() => rm(dir, { recursive: true }));

const firstSegment = (): string => join(dir, 'cluster/log/0000000000000000.spool');

async function open(keys = ['a'], ...texts: string[]): Promise<SpoolLog> {
  const keyFile = join(dir, 'keys');
  await writeFile(keyFile, keys.map((id) => `${id} ${id.repeat(64)}\n`).join(''));
  const log = await SpoolLog.open(
    await Spool.open({ dir, keyFile, maxBytes: MAX_BYTES }, 'cluster'),
    'log',
  );
  for (const text of texts) await log.append(Buffer.from(text));
  return log;
}

async function content(log: SpoolLog, from = 0): Promise<string> {
  let text = '';
  while (from + text.length < log.end)
    text += (await log.read(from + text.length, log.end)).toString();
  return text;
}

test('the spool is encrypted, and readable after a key rotation', async () => {
  await open(['a'], 'secret');
  expect(await readFile(firstSegment(), 'latin1')).not.toContain('secret');
  expect(await content(await open(['b', 'a'], ' value'))).toBe('secret value');
  await expect(content(await open(['b']))).rejects.toThrow('the spool is damaged');
});

test.each([1, 17, 34])('recovery discards a frame that lacks %i bytes', async (missing) => {
  const { fileBytes } = await open(['a'], 'one', 'two');
  await truncate(firstSegment(), fileBytes - missing);
  expect(await content(await open(['a'], 'three'))).toBe('onethree');
});

test('a truncation inside a frame survives restarts', async () => {
  await open(['a'], 'abcdef');
  await (await open(['a'], 'ghi')).truncate(2);
  await open(['a'], 'XY');
  expect(await content(await open())).toBe('abXY');
});

test('a full spool accepts bytes again after a release', async () => {
  const log = await open();
  const chunk = Buffer.alloc(400_000, 'abcdefg');
  while (await log.append(chunk)) expect(log.fileBytes).toBeLessThanOrEqual(MAX_BYTES);
  await log.release(700_000);
  expect(await log.append(chunk)).toBe(true);
  expect(await content(log, 700_000)).toBe(chunk.toString().repeat(3).slice(700_000));
});
