/** Decides whether a part passed. A successful exit status is not enough: every planned file must have run a test. */
import { type FileResult, namesOf } from './results.ts';

export interface Observed {
  /** The test files that the part must run. */
  readonly planned: readonly string[];
  readonly files: readonly FileResult[];
  /** The test command exited with status 0. */
  readonly succeeded: boolean;
  /** Every skip that is not in {@link EXPECTED_SKIPS} is a failure. */
  readonly isComplete: boolean;
}

/** The reasons for which the full run may skip a test. */
export const EXPECTED_SKIPS = {
  certManager: 'the cluster of E2E_DRIVER has no cert-manager, and E2E_CERT_MANAGER is not set',
} as const;

function isExpected(skip: string): boolean {
  return Object.values(EXPECTED_SKIPS).some((reason) => skip.includes(reason));
}

export function failuresOf({ planned, files, succeeded, isComplete }: Observed): string[] {
  const failed = namesOf(files, 'failed');
  const skipped = isComplete ? namesOf(files, 'skipped').filter((name) => !isExpected(name)) : [];
  // Type errors and a failed global setup belong to no test.
  if (!succeeded && failed.length === 0) return ['the test command failed outside a test'];
  const ran = files.filter((file) => file.passed + file.failed.length + file.skipped.length > 0);
  const absent = planned.filter((path) => !ran.some((file) => file.path === path));
  return [
    ...failed,
    ...skipped.map((name) => `unexpected skip: ${name}`),
    ...absent.map((path) => `${path} ran no test`),
  ];
}
