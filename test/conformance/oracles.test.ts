/** Tests how the conformance tests choose their reference servers among the Redis and Valkey binaries on PATH. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { findOracle } from './oracles.ts';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-oracles-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Creates a fake server executable that only prints its version, and returns its path. */
function plant(subfolder: string, name: string, version: string): string {
  const program = join(folder, subfolder, name);
  mkdirSync(join(folder, subfolder), { recursive: true });
  writeFileSync(program, `#!/bin/sh\necho '${version} sha=00000000:0 bits=64'\n`);
  chmodSync(program, 0o755);
  return program;
}

const path = (...subfolders: string[]): string =>
  subfolders.map((subfolder) => join(folder, subfolder)).join(delimiter);

test('a server of an unsupported version is skipped, even if it is first on PATH', () => {
  plant('new', 'valkey-server', 'Valkey server v=9.1.2');
  expect(findOracle('valkey-server', path('new'))).toBeNull();
  const known = plant('known', 'valkey-server', 'Valkey server v=8.0.1');
  expect(findOracle('valkey-server', path('none', 'new', 'known'))).toBe(known);
});

test('a redis-server that is really Valkey, or another Redis version, is skipped', () => {
  const valkey = plant('valkey', 'valkey-server', 'Valkey server v=8.0.1');
  symlinkSync(valkey, join(folder, 'valkey/redis-server'));
  plant('old', 'redis-server', 'Redis server v=6.0.16');
  plant('new', 'redis-server', 'Redis server v=8.2.1');
  const known = plant('known', 'redis-server', 'Redis server v=7.0.15');
  expect(findOracle('redis-server', path('valkey', 'old', 'new'))).toBeNull();
  expect(findOracle('redis-server', path('valkey', 'old', 'new', 'known'))).toBe(known);
});
