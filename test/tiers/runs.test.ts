/** Tests the rules by which the gate and the full run pass, resume and report. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { callsIn, callsNotExecuted, LOG_VARIABLE, logCall } from '../docs/excerpt-calls.ts';
import { inputsOf } from './inputs.ts';
import { filesOf, fullRun, GATE } from './levels.ts';
import { digestOf, Progress } from './progress.ts';
import { describeSkips, type FileResult, type PartResult } from './results.ts';
import { runPart } from './run-part.ts';
import { summarize } from './summary.ts';
import { EXPECTED_SKIPS, failuresOf } from './failures.ts';

const FILE: FileResult = { path: 'a.test.ts', durationMs: 1, passed: 2, failed: [], skipped: [] };
const OBSERVED = { planned: [FILE.path], files: [FILE], succeeded: true, isComplete: true };

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-runs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function part(name: string, failures: string[] = [], seconds = 30): PartResult {
  return { name, budgetMinutes: 1, seconds, files: [FILE], failures };
}

test('an unexpected skip fails the full run, but not the gate', () => {
  const files = [{ ...FILE, skipped: ['needs a tool', `${EXPECTED_SKIPS.certManager} > renewal`] }];
  expect(failuresOf({ ...OBSERVED, files })).toEqual(['unexpected skip: a.test.ts > needs a tool']);
  expect(failuresOf({ ...OBSERVED, files, isComplete: false })).toEqual([]);
});

test('many skips in one file are listed as their number and reasons', () => {
  const many = ['a', 'b', 'c', 'd'].map((name) => `${name} (needs lua.wasm)`);
  expect(describeSkips([many, many.slice(3)].map((skipped) => ({ ...FILE, skipped })))).toEqual([
    'a.test.ts > 4 tests (needs lua.wasm)',
    'a.test.ts > d (needs lua.wasm)',
  ]);
});

test('a part fails if a planned file runs no test, or if the command fails outside a test', () => {
  expect(failuresOf(OBSERVED)).toEqual([]);
  for (const files of [[], [{ ...FILE, passed: 0 }]]) {
    expect(failuresOf({ ...OBSERVED, files })).toEqual(['a.test.ts ran no test']);
  }
  expect(failuresOf({ ...OBSERVED, succeeded: false })).toHaveLength(1);
});

test('each command of a part runs, even after one that fails', async () => {
  const commands = [1, 0].map((status) => ['node', '--eval', `process.exit(${status})`]);
  const only = { name: 'x', budgetMinutes: 1, tier: 'system', files: [], commands } as const;
  const { files, failures } = await runPart({ ...GATE, parts: [only] }, only, '', {});
  expect(files.map(({ passed }) => passed)).toEqual([0, 1]);
  expect(failures).toEqual(['node --eval process.exit(1) failed']);
});

test('a code block counts as run only after its call has been executed', () => {
  const [file, log] = ['test/e2e/pages.test.ts', join(temporaryFolder(), 'log')];
  vi.stubEnv(LOG_VARIABLE, log);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(callsNotExecuted(file, log).length).toBeGreaterThan(10);
  for (const call of callsIn(file)) logCall(call);
  expect(callsNotExecuted(file, log)).toEqual([]);
});

test('a run resumes with the parts that are missing, have failed or have other inputs', () => {
  const folder = temporaryFolder();
  const inputs = new Map(['a', 'b', 'c', 'd'].map((name) => [name, 'first']));
  const progress = new Progress(folder, inputs);
  for (const result of [part('a'), part('b', ['a test failed']), part('c')])
    progress.record(result);
  expect(new Progress(folder, inputs).resume()).toEqual([part('a'), part('c')]);
  expect(new Progress(folder, new Map(inputs).set('a', 'second')).resume()).toEqual([part('c')]);
});

test.each([
  ['src/node/main.ts', ['conformance', 'operator-simulation', 'kubernetes-changes']],
  ['test/conformance/lua.txt', ['conformance']],
  ['test/operator-sim/faults.ts', ['operator-simulation']],
  ['test/e2e/upgrade.test.ts', ['kubernetes-changes']],
  ['docs/internals/threads.md', []],
])('a change to %s repeats the parts %j of three', (file, expected) => {
  const level = fullRun(1);
  const repeated = ['conformance', 'operator-simulation', 'kubernetes-changes'].filter((name) =>
    level.parts.some((one) => one.name === name && inputsOf(level, one).includes(file)),
  );
  expect(repeated).toEqual(expected);
});

test('a part depends on the pages that its tests execute', () => {
  const level = fullRun(1);
  const covering = level.parts.filter(
    (one) => one.tier === 'e2e' && inputsOf(level, one).includes('docs/how-to/connect.md'),
  );
  expect(covering.flatMap((one) => filesOf(level, one))).toContain('test/e2e/connecting.test.ts');
});

test('the digest of the sources changes with their content', () => {
  const folder = temporaryFolder();
  const digests = ['1', '2'].map((content) => {
    writeFileSync(join(folder, 'file'), content);
    return digestOf(folder, ['file']);
  });
  expect(digests[0]).not.toBe(digests[1]);
});

test('the summary compares each part with its budget, and ends with the counts', () => {
  const summary = summarize([part('fast'), part('slow', ['a test failed'], 90)]);
  expect(summary).toContain('0.5 of   1 min  fast: ok, 2 tests passed\n');
  expect(summary).toContain('1.5 of   1 min  slow: FAILED, 2 tests passed, OVER BUDGET\n');
  expect(summary).toMatch(/\n4 passed, 1 failed\n$/);
});
