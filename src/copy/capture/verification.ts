/**
 * Compares the sides while the source receives writes. A key counts as equal if it was equal after its last event.
 *
 * Invariant: every key that was copied or found different since {@link Verification.run} began was compared again
 * afterwards, and is a suspect if it still differed.
 */
import { RefusedError } from '#clients/redis/errors.ts';
import { idOf } from '#copy/backlog.ts';
import type { Key, Sides } from '#copy/client/client.ts';
import {
  type CompareOptions,
  compareDefinitions,
  type Comparison,
  differencesOf,
  emptyComparison,
  type Observation,
  observe,
  record,
  targetDisturbances,
} from '#copy/compare.ts';
import { describeKey } from '#copy/difference.ts';
import { scanKeys } from '#copy/scan.ts';
import { withoutEqualSmallKeys } from '#copy/values/small.ts';
import { EXPIRY_TOLERANCE_MS } from '#copy/values/value-type.ts';
import type { Workers } from '#copy/workers.ts';

/** Further keys that only the target has are counted at once, so that they do not lengthen the write pause. */
const MAX_EXTRA_SUSPECTS = 1000;

export interface VerificationOptions extends CompareOptions {
  readonly repair: NonNullable<CompareOptions['repair']>;
  /** Copies changed keys between two pages. Returns false to abandon the comparison. */
  readonly afterPage: () => Promise<boolean>;
}

export class Verification {
  readonly #workers: Workers;
  readonly #sides: Sides;
  readonly #options: VerificationOptions;
  readonly #start: Observation;
  readonly #result = emptyComparison();
  readonly #suspects = new Map<string, Key>();

  /** @param start the state of the sides before any key is compared. */
  constructor(workers: Workers, start: Observation, options: VerificationOptions) {
    this.#workers = workers;
    this.#sides = workers.sides;
    this.#start = start;
    this.#options = options;
    if (start.target.writes !== null) return;
    throw new RefusedError(
      'the target has no INFO commandstats, so the writes of other clients could go unnoticed: copy without --capture',
    );
  }

  /**
   * Compares and repairs all keys. Returns false if it was abandoned, or if slots moved and it may have skipped keys.
   */
  async run(): Promise<boolean> {
    const { source, target } = this.#sides;
    const { repair, repairExtra, afterPage, onProgress } = this.#options;
    const migrations = source.migrations + target.migrations;
    for await (const keys of scanKeys(source)) {
      await this.#repair(await this.#differing(keys), repair);
      this.#result.keys += keys.length;
      onProgress?.(`compared ${this.#result.keys} of about ${source.keyCount} keys`);
      if (!(await afterPage())) return false;
    }
    for await (const keys of scanKeys(target)) {
      const unknown = await this.#workers.inBatches(keys, (batch) => source.withoutExisting(batch));
      if (repairExtra === undefined) this.#noteExtra(await this.#differing(unknown));
      else await this.#repair(unknown, repairExtra);
      onProgress?.('scanning the target');
      if (!(await afterPage())) return false;
    }
    await observe(this.#sides);
    return migrations === source.migrations + target.migrations;
  }

  /** Call it after the keys were copied. */
  async recheck(keys: readonly Key[]): Promise<void> {
    const differing = await this.#differing(keys);
    for (const key of keys) this.#suspects.delete(idOf(key));
    for (const key of differing) this.#suspects.set(idOf(key), key);
  }

  /** Call it when writes have stopped and all changes are copied. Returns the result and the state of the sides. */
  async finish(): Promise<[Comparison, Observation]> {
    const result = this.#result;
    await compareDefinitions(this.#sides, this.#options, result);
    const suspects = [...this.#suspects.values()];
    for (const [key, difference] of await differencesOf(
      this.#workers,
      suspects,
      EXPIRY_TOLERANCE_MS,
    ))
      record(result, difference, describeKey(key));
    const end = await observe(this.#sides);
    result.disturbances.push(...targetDisturbances(this.#start, end, this.#options));
    return [result, end];
  }

  async #repair(keys: readonly Key[], repair: VerificationOptions['repair']): Promise<void> {
    if (keys.length === 0) return;
    await repair(keys);
    await this.recheck(keys);
  }

  /** The event that deletes such a key may not have arrived yet. */
  #noteExtra(keys: readonly Key[]): void {
    for (const key of keys) {
      const isCounted =
        this.#options.ownsTarget !== true && this.#suspects.size >= MAX_EXTRA_SUSPECTS;
      if (isCounted) this.#result.extra++;
      else this.#suspects.set(idOf(key), key);
    }
  }

  async #differing(keys: readonly Key[]): Promise<Key[]> {
    const unproven = await this.#workers.inBatches(keys, (batch) =>
      withoutEqualSmallKeys(this.#sides, batch),
    );
    return (await differencesOf(this.#workers, unproven, 0)).map(([key]) => key);
  }
}
