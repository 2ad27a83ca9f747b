/**
 * A Vitest reporter that ends a run with its slowest files, its skipped tests and the tiers that it left out. If
 * `HOLDFAST_TEST_RESULTS` names a file, the reporter also writes the results there, for run-part.ts.
 */
import { writeFileSync } from 'node:fs';
import type { Reporter, SerializedError, TestCase, TestModule, Vitest } from 'vitest/node';
import { describeSkips, type FileResult, section, slowestFiles } from './results.ts';

const OTHER_TIERS = [
  'npm run test:system  slow unit tests, simulator, fuzzers, conformance, crashes, client libraries',
  'npm run e2e          the operator on Kubernetes',
  'npm run test:full    all tiers, with every switch on and fresh seeds',
];

/** A CI service may keep only the end of the log, so the summary repeats this much of each error. */
const ERROR_CHARACTERS = 2500;

export class TierReporter implements Reporter {
  #isQuickTier = false;
  #isFilteredByName = false;

  onInit({ config }: Vitest): void {
    this.#isQuickTier = config.project.includes('quick:*');
    this.#isFilteredByName = config.testNamePattern !== undefined;
  }

  /** Vitest prints errors only at the end, which a long run may not reach. */
  onTestCaseResult(test: TestCase): void {
    if (test.result().state !== 'failed') return;
    process.stdout.write(`failed: ${test.module.relativeModuleId} > ${failureOf(test)}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    const files = modules.map(resultOf);
    const path = process.env['HOLDFAST_TEST_RESULTS'];
    if (path !== undefined) writeFileSync(path, JSON.stringify([...files, ...unhandled(errors)]));
    // Vitest reports the tests that `-t` leaves out as skipped.
    const skipped = this.#isFilteredByName ? [] : describeSkips(files);
    const lines = [
      ...(files.length > 1 ? slowestFiles(files) : []),
      ...section('Skipped tests (docs/internals/test-tiers.md lists what they need)', skipped),
      ...section('Not part of this tier', this.#isQuickTier ? OTHER_TIERS : []),
    ];
    if (lines.length > 0) process.stdout.write(`${lines.join('\n').trimStart()}\n\n`);
  }
}

function resultOf(module: TestModule): FileResult {
  const { collectDuration, duration } = module.diagnostic();
  const suites = [module, ...module.children.allSuites()];
  const errors = suites.flatMap((suite) => suite.errors());
  return {
    path: module.relativeModuleId,
    durationMs: collectDuration + duration,
    passed: [...module.children.allTests('passed')].length,
    failed: [
      ...errors.map(({ message }) => `outside a test: ${oneLine(message)}`),
      ...[...module.children.allTests('failed')].map(failureOf),
      ...[...module.children.allTests('pending')].map(
        ({ fullName }) => `${fullName}: did not finish`,
      ),
    ],
    skipped: [...module.children.allTests('skipped')].map(nameOf),
  };
}

/** Unhandled rejections and crashed workers belong to no file. */
function unhandled(errors: readonly SerializedError[]): FileResult[] {
  const failed = errors.map(({ message, cause }) => oneLine(`${message} ${cause?.message ?? ''}`));
  return failed.length === 0
    ? []
    : [{ path: 'vitest', durationMs: 0, passed: 0, failed, skipped: [] }];
}

function failureOf(test: TestCase): string {
  const { message = '', stacks = [] } = test.result().errors?.[0] ?? {};
  const frame = stacks.find(({ file }) => file === test.module.moduleId);
  const line = frame === undefined ? '' : ` (line ${frame.line})`;
  return `${test.fullName}${line}: ${oneLine(message)}`;
}

function oneLine(message: string): string {
  return message.replaceAll(/\s+/g, ' ').slice(0, ERROR_CHARACTERS);
}

function nameOf(test: TestCase): string {
  const result = test.result();
  const reason = result.state === 'skipped' ? result.note : undefined;
  return oneLine(reason === undefined ? test.fullName : `${test.fullName} (${reason})`);
}
