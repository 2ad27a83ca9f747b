import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DirectoryLockedError } from './errors.ts';
import { takeLock } from './lock.ts';

test('a lock file with garbage in it is emptied, and locks as usual', () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'lock');
  writeFileSync(file, 'garbage '.repeat(40));
  const release = takeLock(file);
  expect(() => takeLock(file)).toThrow(DirectoryLockedError);
  release();
});

test('a lock stores no data, so that a member can start on a full disk', () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'lock');
  onTestFinished(takeLock(file));
  expect(readdirSync(directory)).toEqual(['lock', 'lock-holder']);
  expect(statSync(file).size).toBe(0);
});
