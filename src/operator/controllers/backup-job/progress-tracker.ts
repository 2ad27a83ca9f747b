/**
 * Measures how long each running pod has reported no progress. It compares log lines on the operator's clock, so it
 * does not depend on the clocks of nodes. The measurement starts again when the operator restarts.
 */
import { keyOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { lastReport } from './job-state.ts';
import { percentageOf } from '#control/snapshot/job-state.ts';

/** After this time without progress, a job is reported and no longer pauses slot migration. */
export const NO_PROGRESS_MS = 5 * 60_000;
/** After this time without progress, the attempt fails. */
export const STOP_AFTER_MS = 30 * 60_000;

interface Entry {
  readonly line: string;
  readonly sinceMs: number;
  readonly percentage: number | null;
}

export class ProgressTracker {
  /** By the pod's `namespace/name`. */
  readonly #entries = new Map<string, Entry>();
  readonly #exists: (key: string) => boolean;

  /** @param exists returns whether the pod with this key still exists */
  constructor(exists: (key: string) => boolean) {
    this.#exists = exists;
  }

  /** @param line the last line of the pod's log; '' if there is none or it cannot be read */
  record(
    pod: KubeObject,
    line: string,
    nowMs: number,
  ): { readonly idleMs: number; readonly percentage: number | null } {
    for (const key of this.#entries.keys()) if (!this.#exists(key)) this.#entries.delete(key);
    let entry = this.#entries.get(keyOf(pod));
    if (entry === undefined || (line !== '' && line !== entry.line)) {
      entry = { line, sinceMs: nowMs, percentage: percentageOf(lastReport(line)) };
      this.#entries.set(keyOf(pod), entry);
    }
    return { idleMs: nowMs - entry.sinceMs, percentage: entry.percentage };
  }
}
