/**
 * Copies a live source without replication. Notifications can be lost and omit flushes, so they only reduce the work
 * that remains when writes stop. The result rests on the final comparison, which copies every key that still differs.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Changes } from './changes.ts';
import { type Key, retrying, type Sides, withSides } from './client/client.ts';
import type { Endpoint } from './client/endpoint.ts';
import { compareSides, type Comparison, describeKey } from './compare.ts';
import { ReplyError } from './errors.ts';
import { copyLibraries } from './functions.ts';
import { Journal } from './journal.ts';
import { preflight } from './preflight.ts';
import { type Cursors, scanKeys } from './scan.ts';
import { copyKey, isAbsent, transferOf } from './values/key.ts';
import { Workers } from './workers.ts';

const IDLE_MS = 50;
const REFRESH_INTERVAL_MS = 10_000;
const MAX_WARNINGS = 100;
const EXTRA_KEYS_WARNING =
  'the target keeps data that the source does not have; if an earlier copy wrote it, empty the target and copy again';

export interface CopyOptions {
  readonly stateFile: string;
  readonly parallel: number;
  /** Permits a target that already has data. */
  readonly replace: boolean;
  /** Called after the scan. Changes are copied until it settles. */
  readonly untilWritesStop: () => Promise<void>;
  readonly onProgress: (line: string) => void;
  readonly onWarning: (message: string) => void;
}

export interface CopyResult extends Comparison {
  /** The number of notifications of writes during the final comparison. */
  readonly lateWrites: number;
  readonly isComplete: boolean;
}

export function copyEndpoints(
  source: Endpoint,
  target: Endpoint,
  options: CopyOptions,
): Promise<CopyResult> {
  return withSides(source, target, (sides) => new Copy(sides, options).run());
}

class Copy {
  readonly #sides: Sides;
  readonly #options: CopyOptions;
  readonly #workers: Workers;
  readonly #journal: Journal;
  readonly #changes: Changes;
  readonly #warnings = new Set<string>();
  #refreshedAtMs = performance.now();

  constructor(sides: Sides, options: CopyOptions) {
    this.#sides = sides;
    this.#options = options;
    this.#workers = new Workers(sides, options.parallel);
    this.#journal = new Journal(options.stateFile, sides);
    this.#changes = new Changes(sides.source, (message) => this.#warn(message));
  }

  async run(): Promise<CopyResult> {
    const cursors = await this.#journal.load();
    await preflight(this.#sides, cursors === null && !this.#options.replace);
    if (cursors === null) this.#journal.create();
    else this.#warn('resuming; the final comparison will copy the changes since the last run');
    try {
      await copyLibraries(this.#sides);
      await this.#changes.subscribe();
      await this.#scan(cursors ?? {});
      await this.#follow();
      return await this.#finish();
    } finally {
      this.#changes.close();
    }
  }

  /** Scanned and changed keys alternate, so that no two workers write the same key. */
  async #scan(cursors: Cursors): Promise<void> {
    const { source } = this.#sides;
    let count = 0;
    for await (const keys of scanKeys(this.#sides, source, cursors)) {
      await this.#copy(keys);
      this.#journal.append({ cursors });
      await this.#copyChanges();
      count += keys.length;
      this.#report(`copied ${count} of about ${source.keyCount} keys`);
    }
  }

  async #follow(): Promise<void> {
    const writes = { haveStopped: false };
    const stop = (): void => {
      writes.haveStopped = true;
    };
    const stopping = this.#options.untilWritesStop();
    stopping.then(stop, stop);
    while (!writes.haveStopped) {
      if (this.#changes.size === 0) await delay(IDLE_MS);
      await this.#copyChanges();
      this.#report(`received ${this.#changes.writeCount} notifications`);
    }
    await stopping;
  }

  async #finish(): Promise<CopyResult> {
    await this.#changes.flush();
    const writesBefore = this.#changes.writeCount;
    await this.#deleteStaleKeys();
    await retrying(this.#sides, () => copyLibraries(this.#sides));
    const repair = (keys: readonly Key[]): Promise<void> => this.#copy(keys);
    const comparison = await compareSides(this.#sides, { ...this.#options, repair });
    await this.#changes.flush();
    const lateWrites = this.#changes.writeCount - writesBefore;
    const unexpected = this.#options.replace ? 0 : comparison.extra;
    if (comparison.extra > unexpected) this.#options.onWarning(EXTRA_KEYS_WARNING);
    const isComplete = comparison.missing + comparison.different + unexpected + lateWrites === 0;
    if (isComplete) this.#journal.remove();
    return { ...comparison, lateWrites, isComplete };
  }

  /** Deletes the keys that this copy wrote and that the source no longer has. */
  async #deleteStaleKeys(): Promise<void> {
    const { source, target } = this.#sides;
    for await (const { keys = [] } of this.#journal.records()) {
      await this.#workers.map(keys, async (key) => {
        if (await isAbsent(source.key(key))) await target.key(key)('UNLINK');
      });
      this.#options.onProgress('checking for deleted keys');
    }
  }

  async #copyChanges(): Promise<void> {
    const { source, target } = this.#sides;
    if (performance.now() - this.#refreshedAtMs > REFRESH_INTERVAL_MS) {
      await retrying(this.#sides, () => source.refresh());
      this.#refreshedAtMs = performance.now();
    }
    await retrying(this.#sides, () => this.#changes.subscribe());
    const keys = this.#changes.take();
    // Recording only new keys keeps a frequently changed key from growing the file.
    await this.#copy(keys, await this.#workers.filter(keys, (key) => isAbsent(target.key(key))));
  }

  async #copy(keys: readonly Key[], unrecorded = keys): Promise<void> {
    if (unrecorded.length > 0) this.#journal.append({ keys: unrecorded });
    await this.#workers.mapValues(keys, async (key, sizeBytes) => {
      try {
        await copyKey(transferOf(this.#sides, key, sizeBytes));
      } catch (error) {
        if (!(error instanceof ReplyError) || ['OOM', 'NOPERM'].includes(error.code)) throw error;
        this.#warn(`cannot copy ${describeKey(key)}: ${error.message}`);
      }
    });
  }

  #report(progress: string): void {
    this.#options.onProgress(`${progress}; ${this.#changes.size} changed keys are waiting`);
  }

  #warn(message: string): void {
    if (this.#warnings.has(message) || this.#warnings.size === MAX_WARNINGS) return;
    this.#warnings.add(message);
    this.#options.onWarning(message);
  }
}
