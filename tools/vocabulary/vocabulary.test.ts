/** Tests the vocabulary check. The examples use invented terms, so that this file passes the check too. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createFinder } from './find.ts';
import { RELEASED_NAMES, TERMS } from './terms.ts';

const find = createFinder(
  [{ avoid: ['gizmo', 'at bay'], use: 'device' }],
  ['gizmo-port', 'app://*/gizmo'],
);

test.each([
  ["The gizmo's state.", 'gizmo'],
  ['Gizmos start here.', 'Gizmos'],
  ['startGizmoThread()', 'Gizmo'],
  ['TLSGizmo', 'Gizmo'],
  ['MAX_GIZMOS', 'GIZMOS'],
  ['src/gizmo-pool.ts', 'gizmo'],
  ['gizmo2', 'gizmo'],
  ['"one\\ngizmo"', 'gizmo'],
  ['keeps it at bay', 'at bay'],
  ['isAtBay', 'AtBay'],
  ['AT_BAY_MS', 'AT_BAY'],
  ['at-bay', 'at-bay'],
  [' * keeps it at\n * bay', 'at bay'],
  ['gizmo-portal', 'gizmo'],
  ['app://a/b/gizmo', 'gizmo'],
  ['the gizmo uses gizmo-port', 'gizmo'],
])('%j contains %s', (text, found) => {
  expect(find(text)).toEqual([{ line: 1, found, use: 'device' }]);
});

test.each([
  'megagizmo gizmology',
  'that bay, at bayonet',
  'look at. Bay',
  'at\n\nbay',
  '--gizmo-port 1',
  'app://<cluster id>/gizmo',
])('%j is accepted', (text) => {
  expect(find(text)).toEqual([]);
});

test('each released name needs its exception', () => {
  const strict = createFinder(TERMS, []);
  expect(RELEASED_NAMES.filter((name) => strict(name).length === 0)).toEqual([]);
  expect(RELEASED_NAMES.flatMap(createFinder(TERMS, RELEASED_NAMES))).toEqual([]);
});

test('no suggested term is itself avoided', () => {
  expect(TERMS.map(({ use }) => use).flatMap(createFinder(TERMS, []))).toEqual([]);
});

test('the program reports file names and lines, and skips third-party, binary and ignored files', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-vocabulary-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const main = join(import.meta.dirname, 'main.ts');
  const run = () => spawnSync(process.execPath, [main], { cwd, encoding: 'utf8' });
  const write = (file: string, text: string): void => writeFileSync(join(cwd, file), text);
  const [{ avoid, use }] = TERMS;
  const [word] = avoid;
  execFileSync('git', ['init', '--quiet'], { cwd });
  write('LICENSE', word);
  write('image.png', `\0${word}`);
  write('.gitignore', 'ignored.txt');
  write('ignored.txt', word);
  expect(run()).toMatchObject({ status: 0, stdout: '' });

  write(`${word}.md`, `${RELEASED_NAMES[0]}\n\nThe ${word}.\n`);
  const { status, stdout } = run();
  expect(status).toBe(1);
  expect(stdout.split('\n').slice(0, -2)).toEqual([
    `${word}.md: "${word}" in the file name: use ${use}`,
    `${word}.md:3: "${word}": use ${use}`,
  ]);
});
