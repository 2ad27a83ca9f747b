/** Prints the progress and the result of `copy` and `compare`. */
import { printable } from '#base/printable.ts';
import type { Comparison } from '#copy/compare.ts';

const PROGRESS_INTERVAL_MS = 2000;
const DIFFERENCES = {
  missing: 'is missing from the target',
  extra: 'exists only in the target',
  type: 'has a different type',
  value: 'has a different value',
  expiry: 'has a different expiry time',
  unknown: 'cannot be compared',
} as const;

export function printNotice(line: string): void {
  process.stderr.write(`${printable(line)}\n`);
}

export function printWarning(message: string): void {
  printNotice(`warning: ${message}`);
}

/** Returns a printer that drops repeated and frequent lines. */
export function progressPrinter(): (line: string) => void {
  let last = { line: '', atMs: -Infinity };
  return (line) => {
    if (line === last.line || performance.now() - last.atMs < PROGRESS_INTERVAL_MS) return;
    last = { line, atMs: performance.now() };
    printNotice(line);
  };
}

export function printComparison({ keys, missing, different, extra, examples }: Comparison): void {
  for (const { kind, subject, detail } of examples) {
    const suffix = detail === undefined ? '' : `: ${detail}`;
    process.stdout.write(`${subject} ${DIFFERENCES[kind]}${printable(suffix)}\n`);
  }
  process.stdout.write(
    `${keys} keys compared: ${missing} missing, ${different} different, ${extra} only in the target\n`,
  );
}
