/** Unpacks the archives of this folder for a test. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Returns a folder that is deleted when the test ends. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-released-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns a temporary folder named `name` with the contents of `NAME.tgz`. */
export function unpack(name: string): string {
  const folder = join(temporaryFolder(), name);
  mkdirSync(folder);
  execFileSync('tar', ['-xzf', join(import.meta.dirname, `${name}.tgz`), '-C', folder]);
  return folder;
}
