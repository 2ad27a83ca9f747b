import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { clusterFiles } from '#local/files.ts';
import { readProblems, writeProblems } from './problem-file.ts';

const LOST = [
  { type: 'QuorumHealthy', status: 'False', reason: 'MajorityLost', message: 'two disks' },
] as ConditionValue[];
const UNKNOWN = [expect.stringContaining('the conditions are unknown')];

function healthyCluster() {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-problems-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = clusterFiles(folder, 'shop');
  expect(writeProblems(files, [], true, [])).toBe('');
  expect(readProblems(files).problems).toEqual([]);
  return files;
}

test.each<[string, (path: string) => void]>([
  ['the disk is full', (path) => symlinkSync('/dev/full', path)],
  ['the temporary file cannot be created', (path) => mkdirSync(path)],
])('a new problem does not read as health if %s', (_, obstruct) => {
  const files = healthyCluster();
  const temporary = `${files.problems}.${process.pid}.tmp`;
  obstruct(temporary);
  expect(writeProblems(files, LOST, true, [])).toContain('cannot show');
  expect(readProblems(files).problems).toEqual(UNKNOWN);
  rmSync(temporary, { recursive: true });
  expect(writeProblems(files, LOST, true, [])).toBe('');
  expect(readProblems(files).problems).toEqual(['MajorityLost: two disks']);
});

test.each<[string, (path: string) => void]>([
  ['deleted', (path) => rmSync(path)],
  ['stale', (path) => utimesSync(path, 0, Date.now() / 1000 - 31)],
  ['damaged', (path) => writeFileSync(path, '[')],
])('a %s file is reported until the next reconcile replaces it', (_, damage) => {
  const files = healthyCluster();
  damage(files.problems);
  expect(readProblems(files).problems).toEqual(UNKNOWN);
  writeProblems(files, [], true, []);
  expect(readProblems(files).problems).toEqual([]);
});

test('the file in a read-only folder is not trusted', () => {
  const files = healthyCluster();
  chmodSync(files.root, 0o555);
  const problems = readProblems(files).problems;
  chmodSync(files.root, 0o755);
  expect(problems).toEqual(UNKNOWN);
});

test('a change that waits is reported with its reason, but not as a problem', () => {
  const files = healthyCluster();
  const changes = ['shard 0003 is retrying its slot migration: no free memory'];
  writeProblems(files, [], true, changes);
  expect(readProblems(files)).toEqual({ problems: [], changes });
});
