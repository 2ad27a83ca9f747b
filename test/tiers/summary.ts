/** Formats the end of the log of the gate or the full run. The last line is `N passed, N failed`. */
import {
  describeSkips,
  type FileResult,
  type PartResult,
  section,
  slowestFiles,
} from './results.ts';

function countPassed(files: readonly FileResult[]): number {
  return files.reduce((sum, file) => sum + file.passed, 0);
}

function describeTime(seconds: number, budgetMinutes: number): string {
  return `${(seconds / 60).toFixed(1).padStart(5)} of ${String(budgetMinutes).padStart(3)} min`;
}

function describePart({ name, budgetMinutes, seconds, files, failures }: PartResult): string {
  const notes = [
    failures.length === 0 ? 'ok' : 'FAILED',
    ...(files.length === 0 ? [] : [`${countPassed(files)} tests passed`]),
    ...(seconds > budgetMinutes * 60 ? ['OVER BUDGET'] : []),
  ];
  return `${describeTime(seconds, budgetMinutes)}  ${name}: ${notes.join(', ')}`;
}

export function summarize(parts: readonly PartResult[]): string {
  const files = parts.flatMap((part) => part.files);
  const failures = parts.flatMap(({ name, failures }) => failures.map((one) => `${name}: ${one}`));
  const sum = (field: 'seconds' | 'budgetMinutes'): number =>
    parts.reduce((total, part) => total + part[field], 0);
  const total = `${describeTime(sum('seconds'), sum('budgetMinutes'))}  total`;
  return [
    ...slowestFiles(files),
    ...section('Skipped tests', describeSkips(files)),
    ...section('Time and budget', [...parts.map(describePart), total]),
    ...section('Failures', failures),
    '',
    `${countPassed(files)} passed, ${failures.length} failed\n`,
  ].join('\n');
}
