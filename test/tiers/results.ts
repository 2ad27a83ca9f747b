/** The results of test runs, as the reporter records them and as the end of a log shows them. */

export interface FileResult {
  readonly path: string;
  readonly durationMs: number;
  readonly passed: number;
  /** The failed tests with their errors, and the errors that occurred outside a test. */
  readonly failed: readonly string[];
  /** The names of the skipped tests. */
  readonly skipped: readonly string[];
}

const SLOWEST_FILES = 10;
const LISTED_SKIPS = 3;
const REASON = /\((?:needs|skipped if) [^)]*\)/g;

/** A titled list; no lines if there are no items. */
export function section(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : ['', `${title}:`, ...items.map((item) => `  ${item}`)];
}

export function formatSeconds(seconds: number): string {
  return `${seconds.toFixed(0).padStart(4)} s`;
}

export function slowestFiles(files: readonly FileResult[]): string[] {
  const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_FILES);
  const items = slowest.map(
    ({ path, durationMs }) => `${formatSeconds(durationMs / 1000)}  ${path}`,
  );
  return section('Slowest files', items);
}

/** Lists the skipped tests, or only their number and reasons for a file that skips many. */
export function describeSkips(files: readonly FileResult[]): string[] {
  return files.flatMap((file) => {
    const { path, skipped } = file;
    if (skipped.length <= LISTED_SKIPS) return namesOf([file], 'skipped');
    const reasons = new Set(skipped.flatMap((name) => name.match(REASON) ?? []));
    return [[`${path} > ${skipped.length} tests`, ...reasons].join(' ')];
  });
}

export function namesOf(files: readonly FileResult[], state: 'failed' | 'skipped'): string[] {
  return files.flatMap((file) => file[state].map((name) => `${file.path} > ${name}`));
}

export interface PartResult {
  readonly name: string;
  readonly budgetMinutes: number;
  readonly seconds: number;
  readonly files: readonly FileResult[];
  /** Empty if the part passed. */
  readonly failures: readonly string[];
}
