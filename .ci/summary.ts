/**
 * Summarizes the steps that `.ci/run` recorded in a folder, and ends the log with `N passed, N failed`. A step that
 * fails without a failed test, such as a type error or an unhandled rejection, counts as one failure.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type FileResult,
  formatSeconds,
  namesOf,
  section,
  slowestFiles,
} from '../test/tiers/results.ts';

interface Step {
  readonly name: string;
  readonly status: number;
  readonly seconds: number;
  readonly files: readonly FileResult[];
}

const folder = process.argv[2];

function readStep(line: string): Step {
  const [name, status, seconds] = line.split(' ');
  const path = join(folder, `${name}.json`);
  const files = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as FileResult[]) : [];
  return { name, status: Number(status), seconds: Number(seconds), files };
}

function failuresOf({ name, status, files }: Step): string[] {
  const failed = namesOf(files, 'failed');
  return status !== 0 && failed.length === 0 ? [`step ${name} exited with status ${status}`] : failed;
}

function countPassed(files: readonly FileResult[]): number {
  return files.reduce((sum, file) => sum + file.passed, 0);
}

function describeStep({ name, status, seconds, files }: Step): string {
  const tests = files.length === 0 ? '' : `, ${countPassed(files)} tests passed`;
  return `${formatSeconds(seconds)}  ${name}: ${status === 0 ? 'ok' : 'failed'}${tests}`;
}

const steps = readFileSync(join(folder, 'steps'), 'utf8').trimEnd().split('\n').map(readStep);
const files = steps.flatMap((step) => step.files);
const failures = steps.flatMap(failuresOf);
const passed = countPassed(files);
const lines = [
  ...slowestFiles(files),
  ...section('Steps', steps.map(describeStep)),
  ...section('Skipped tests', namesOf(files, 'skipped')),
  ...section('Failures', failures),
  '',
  `${passed} passed, ${failures.length} failed`,
];
process.stdout.write(`${lines.join('\n')}\n`);
process.exitCode = passed > 0 && failures.length === 0 ? 0 : 1;
