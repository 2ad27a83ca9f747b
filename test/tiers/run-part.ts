/** Runs the test files and the commands of one part, and collects their results. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { callsNotExecuted, LOG_VARIABLE } from '../docs/excerpt-calls.ts';
import { type Environment, succeeds } from './commands.ts';
import type { Tier } from './groups.ts';
import { filesOf, type Level, type Part } from './levels.ts';
import type { FileResult, PartResult } from './results.ts';
import { failuresOf } from './failures.ts';

type Outcome = Pick<PartResult, 'files' | 'failures'>;

function testCommand(tier: Tier, files: readonly string[]): string[] {
  if (tier === 'quick') return ['npm', 'test'];
  return ['npm', 'run', tier === 'e2e' ? 'e2e' : 'test:only', '--', ...files];
}

/** Evaluates the results that the reporter wrote to `path`. */
export function readOutcome(level: Level, part: Part, path: string, succeeded: boolean): Outcome {
  const files = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as FileResult[]) : [];
  const { isComplete } = level;
  const planned = filesOf(level, part);
  return { files, failures: failuresOf({ planned, files, succeeded, isComplete }) };
}

/** @param folder a temporary folder */
export async function runPart(
  level: Level,
  part: Part,
  folder: string,
  environment: Environment,
): Promise<Outcome> {
  const files: FileResult[] = [];
  const failures: string[] = [];
  const planned = filesOf(level, part);
  if (planned.length > 0) {
    const [results, log] = ['json', 'excerpts'].map((kind) => join(folder, `${part.name}.${kind}`));
    const outputs = { HOLDFAST_TEST_RESULTS: results, [LOG_VARIABLE]: log };
    const succeeded = await succeeds(testCommand(part.tier, planned), {
      ...environment,
      ...outputs,
    });
    const outcome = readOutcome(level, part, results, succeeded);
    files.push(...outcome.files);
    failures.push(...outcome.failures);
    for (const file of level.isComplete && succeeded ? planned : []) {
      failures.push(...callsNotExecuted(file, log).map((call) => `${file} did not reach ${call}`));
    }
  }
  for (const command of part.commands ?? []) {
    const path = command.join(' ');
    process.stdout.write(`\n> ${path}\n`);
    const startedMs = performance.now();
    const passed = Number(await succeeds(command, environment));
    const durationMs = performance.now() - startedMs;
    files.push({ path, durationMs, passed, failed: [], skipped: [] });
    if (passed === 0) failures.push(`${path} failed`);
  }
  return { files, failures };
}
