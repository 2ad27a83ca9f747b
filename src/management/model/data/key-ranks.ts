/** Words the results of the searches for hot and large keys, for the CLI and the console. */
import { size } from '#management/model/units.ts';
import type { LargeKeys } from './views.ts';

/** Returns microseconds per second as a share of the thread that runs commands. */
export function cpuShare(usPerSecond: number): string {
  return usPerSecond < 100 ? '<0.01%' : `${(usPerSecond / 10_000).toFixed(2)}%`;
}

export function byteRate(bytesPerSecond: number): string {
  return `${size(bytesPerSecond)}/s`;
}

export function describeCoverage({ measured, isComplete }: LargeKeys): string {
  const keys = measured === 1 ? '1 key' : `${measured} keys`;
  return isComplete
    ? `Measured ${keys} in a complete scan.`
    : `Measured only ${keys}, so larger ones may exist. The scan has a time limit, and skips keys that the user may not read.`;
}
