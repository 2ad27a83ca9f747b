/**
 * Lists the calls of `blockOf` and `lineOf` in a test's source, and logs the calls that are executed. The full run
 * compares the two, so a code block counts as tested only if its test really reaches it.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';

export type Extent = 'block' | 'line';

export interface Call {
  readonly extent: Extent;
  readonly page: string;
  readonly words: string;
}

/** Names the file to which the tests append their calls. */
export const LOG_VARIABLE = 'HOLDFAST_EXCERPT_LOG';

const CALL = /\b(block|line)Of\(\s*'([^']+\.md)',\s*'([^']+)',?\s*\)/g;

function describeCall({ extent, page, words }: Call): string {
  return `the ${extent} of ${page} with ${JSON.stringify(words)}`;
}

/** @param testFile a path relative to the repository's root */
export function callsIn(testFile: string): Call[] {
  const source = readFileSync(resolve(import.meta.dirname, '../..', testFile), 'utf8');
  return [...source.matchAll(CALL)].map(([, extent, page, words]) => ({
    extent: extent as Extent,
    page,
    words,
  }));
}

export function logCall(call: Call): void {
  const log = process.env[LOG_VARIABLE];
  if (log !== undefined) appendFileSync(log, `${describeCall(call)}\n`);
}

/** Describes the calls in the test's source that the log lacks. */
export function callsNotExecuted(testFile: string, log: string): string[] {
  const executed = existsSync(log) ? readFileSync(log, 'utf8').split('\n') : [];
  return callsIn(testFile)
    .map(describeCall)
    .filter((call) => !executed.includes(call));
}
