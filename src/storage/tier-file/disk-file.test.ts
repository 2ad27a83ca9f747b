import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskTierFile, TIER_FILE_NAME } from './disk-file.ts';

function open(isEncrypted: boolean, directory = fs.mkdtempSync(join(tmpdir(), 'holdfast-tier-'))) {
  onTestFinished(() => fs.rmSync(directory, { recursive: true, force: true }));
  const fail = (error: Error): never => {
    throw error;
  };
  const file = new DiskTierFile({ directory, maxBytes: 1 << 30, isEncrypted, fail });
  const read = (id: number, slot: number, offset: number, length: number): Buffer => {
    const into = Buffer.alloc(length);
    file.readNow({ id, slot }, offset, length, into);
    return into;
  };
  return { file, read, directory, path: join(directory, TIER_FILE_NAME) };
}

function patch(path: string, position: number, bytes: Uint8Array): void {
  const descriptor = fs.openSync(path, 'r+');
  fs.writeSync(descriptor, bytes, 0, bytes.length, position);
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

test.each([false, true])(
  'any range of a segment reads back (encrypted: %s)',
  async (isEncrypted) => {
    const { file, read } = open(isEncrypted);
    const bytes = randomBytes(file.segmentBytes);
    const isWritten = await new Promise((resolve) => {
      file.write({ id: 1, slot: 1 }, bytes, bytes.length, resolve);
    });
    expect([isWritten, file.writeNow({ id: 2, slot: 0 }, bytes, 5000)]).toEqual([true, true]);
    for (const [offset, length] of [
      [0, 1],
      [4079, 2],
      [4080, 4080],
      [500_000, 1_100_000],
      [bytes.length - 128, 128],
    ]) {
      const expected = bytes.subarray(offset, offset + length);
      expect(read(1, 1, offset, length).equals(expected)).toBe(true);
      const into = Buffer.alloc(length);
      await new Promise<void>((resolve) =>
        file.read({ id: 1, slot: 1 }, offset, length, into, resolve),
      );
      expect(into.equals(expected)).toBe(true);
    }
    expect(read(2, 0, 4000, 1000)).toEqual(bytes.subarray(4000, 5000));
    expect(file.oldestRequestMs(Infinity)).toBe(0);
  },
);

test.each([false, true])(
  'a damaged, stale, misplaced or missing page stops the process (encrypted: %s)',
  (isEncrypted) => {
    const { file, read, path } = open(isEncrypted);
    const bytes = Buffer.alloc(40_000, 'plain text ');
    file.writeNow({ id: 1, slot: 0 }, bytes, bytes.length);
    const stored = fs.readFileSync(path);
    expect(stored.includes('plain text')).toBe(!isEncrypted);
    const damaged = expect.objectContaining({ code: 'TIER_DAMAGED' });
    expect(() => read(2, 0, 0, 10)).toThrow(damaged);
    expect(() => read(1, 5, 0, 10)).toThrow(damaged);
    patch(path, 100, Uint8Array.of(stored[100] ^ 1));
    expect(() => read(1, 0, 3000, 10)).toThrow(damaged);
    patch(path, 4096, stored.subarray(8192, 12_288));
    expect(() => read(1, 0, 5000, 10)).toThrow(damaged);
    expect(read(1, 0, 9000, 10)).toEqual(bytes.subarray(9000, 9010));
  },
);

test('a new process starts with an empty file, and leaves other files alone', () => {
  const { file, directory, path } = open(false);
  file.writeNow({ id: 1, slot: 0 }, Buffer.alloc(10), 10);
  fs.writeFileSync(join(directory, 'other'), '');
  open(false, directory);
  expect(fs.statSync(path).size).toBe(0);
  expect(fs.readdirSync(directory).sort()).toEqual([TIER_FILE_NAME, 'other']);
});
