/**
 * Finishes a copy from a change capture. Events are never lost silently, so the comparison runs while writes continue,
 * and the write pause covers only the remaining events. After an interruption of the capture, the comparison is
 * repeated.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { disturbancesOf } from '#copy/activity.ts';
import type { Key } from '#copy/client/client.ts';
import { type CompareOptions, type Comparison, observe } from '#copy/compare.ts';
import { CopyError } from '#copy/errors.ts';
import type { Workers } from '#copy/workers.ts';
import type { CapturedChanges } from './changes.ts';
import { Verification } from './verification.ts';

const IDLE_MS = 20;
const MAX_COMPARISONS = 5;

/** The steps that a copy with a capture shares with one without. */
export interface CopySteps {
  readonly workers: Workers;
  readonly comparison: CompareOptions &
    Required<Pick<CompareOptions, 'repair' | 'onProgress'>> & {
      readonly onWarning: (message: string) => void;
    };
  /** The copy has no record of the target's keys, so only events can show that one was deleted. */
  readonly needsAllEvents: boolean;
  /** Copies some of the changed keys, and returns them. */
  copyChanges(): Promise<readonly Key[]>;
  copyDefinitions(): Promise<void>;
  deleteStaleKeys(): Promise<void>;
  untilWritesStop(): Promise<void>;
}

export class CapturedCopy {
  readonly #changes: CapturedChanges;
  readonly #steps: CopySteps;
  #stopping: Promise<void> | null = null;
  #hasStopped = false;

  constructor(changes: CapturedChanges, steps: CopySteps) {
    this.#changes = changes;
    this.#steps = steps;
  }

  /** @param isResumed true if changes before the first event may be missing from the target. */
  async run(isResumed: boolean): Promise<Comparison> {
    const changes = this.#changes;
    const { workers, comparison } = this.#steps;
    for (let attempt = 1; ; attempt++) {
      if (changes.interruption !== '') await this.#restart();
      else if (isResumed && attempt === 1) await this.#steps.deleteStaleKeys();
      const verification: Verification = new Verification(workers, await observe(workers.sides), {
        ...comparison,
        afterPage: () => this.#copyChanges(verification),
      });
      const isVerified = (await verification.run()) && (await this.#follow(verification));
      const result = isVerified ? await this.#finish(verification) : null;
      if (result !== null) return result;
      const cause = changes.interruption || 'slots moved during the comparison';
      if (attempt === MAX_COMPARISONS)
        throw new CopyError(
          `${cause}, and ${attempt} comparisons were interrupted: raise maxBytes of the capture or reduce the writes, and run the command again`,
        );
      comparison.onWarning(`${cause}, so the comparison starts again`);
    }
  }

  async #restart(): Promise<void> {
    if (this.#steps.needsAllEvents) {
      throw new CopyError(
        `${this.#changes.interruption}, so deleted keys are unknown: delete the state file, and copy with --mirror instead of --since-promotion`,
      );
    }
    await this.#changes.restart(() =>
      this.#steps.comparison.onProgress('waiting for the capture to start again'),
    );
    await this.#steps.deleteStaleKeys();
  }

  /** Returns false if the capture was interrupted. */
  async #copyChanges(verification: Verification): Promise<boolean> {
    await verification.recheck(await this.#steps.copyChanges());
    return this.#changes.interruption === '';
  }

  async #follow(verification: Verification): Promise<boolean> {
    const changes = this.#changes;
    const stop = (): void => {
      this.#hasStopped = true;
    };
    this.#stopping ??= this.#steps.untilWritesStop();
    this.#stopping.then(stop, stop);
    do {
      if (changes.size === 0 && !this.#hasStopped) await delay(IDLE_MS);
      if (!(await this.#copyChanges(verification))) return false;
      this.#steps.comparison.onProgress(
        `received ${changes.writeCount} events; ${changes.size} changed keys are waiting`,
      );
    } while (!this.#hasStopped);
    await this.#stopping;
    return true;
  }

  /** Returns null if the capture was interrupted. */
  async #finish(verification: Verification): Promise<Comparison | null> {
    const changes = this.#changes;
    const { sides } = this.#steps.workers;
    const stopped = await observe(sides);
    const writesSinceStop = (now: typeof stopped): string[] =>
      disturbancesOf('source', stopped.source, now.source, (writes) => writes);
    await changes.flush();
    // Later events come from expiry, which also happens in the target, or from writes that fail the copy.
    while (!(await changes.receive())) {
      if (!(await this.#copyChanges(verification))) return null;
      if (writesSinceStop(await observe(sides)).length > 0) break;
    }
    for (let left = changes.size; left > 0;) {
      const keys = await this.#steps.copyChanges();
      await verification.recheck(keys);
      left -= keys.length || left;
    }
    if (changes.interruption !== '') return null;
    await this.#steps.copyDefinitions();
    const [result, end] = await verification.finish();
    result.disturbances.unshift(...writesSinceStop(end));
    return result;
  }
}
