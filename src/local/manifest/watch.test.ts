/** Tests the manifest watcher, one poll at a time, with files saved as editors save them. */
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { defineClusters } from '#local/definition.ts';
import { validateManifests } from './manifest.ts';
import { selfContained } from './problems.ts';
import { canWatch, FileWatch } from './watch.ts';

const HEAD = 'apiVersion: holdfast.dev/v1alpha1\nkind: MemoryCluster\nmetadata: {name: shop}\n';
const manifest = (numShards: number) => `${HEAD}spec:\n  numShards: ${numShards}\n`;

let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-watch-'));
  file = join(folder, 'shop.yaml');
  writeFileSync(file, manifest(2));
});

afterEach(() => rmSync(folder, { recursive: true }));

function watching(path: string): FileWatch {
  const watch = new FileWatch([path]);
  expect(news(watch)).toEqual([2]);
  return watch;
}

/** Returns the shard counts or problems that three polls report. */
function news(watch: FileWatch): readonly (number | string)[] {
  const reported = [watch.poll(), watch.poll(), watch.poll()].filter((files) => files !== null);
  return reported.map((files) => {
    try {
      return defineClusters(selfContained(validateManifests(files)).manifests)[0].spec.numShards;
    } catch (error) {
      return String(error);
    }
  });
}

test('each atomic replacement is reported once', () => {
  const watch = watching(file);
  for (const numShards of [3, 2]) {
    writeFileSync(`${file}~`, manifest(numShards));
    renameSync(`${file}~`, file);
    expect(news(watch)).toEqual([numShards]);
  }
  expect(news(watch)).toEqual([]);
});

test('a partially written file is ignored, even if its start is valid', () => {
  const watch = watching(file);
  writeFileSync(file, manifest(12).slice(0, -2));
  expect(watch.poll()).toBeNull();
  writeFileSync(file, manifest(12));
  expect(news(watch)).toEqual([12]);
});

test.for([
  ['deleted', null, 'no such file'],
  ['empty', '', 'define no MemoryCluster'],
  ['cut off', HEAD.slice(0, -4), 'shop.yaml:3'],
  ['invalid', manifest(0), 'spec.numShards must be at least 1'],
] as const)('a file that is %s is reported once, and again when it is fixed', ([, text, words]) => {
  const watch = watching(file);
  if (text === null) rmSync(file);
  else writeFileSync(file, text);
  expect(news(watch)).toEqual([expect.stringContaining(words)]);
  writeFileSync(file, manifest(2));
  expect(news(watch)).toEqual([2]);
});

test("new files in a folder are loaded, and an editor's lock file is ignored", () => {
  const watch = watching(folder);
  symlinkSync('user@host.1', join(folder, '.#shop.yaml'));
  rmSync(file);
  writeFileSync(join(folder, 'other.yaml'), manifest(3));
  expect(news(watch)).toEqual([3]);
});

test('standard input is not watched', () => {
  expect(canWatch([file, folder])).toBe(true);
  expect(canWatch([file, '-'])).toBe(false);
});
