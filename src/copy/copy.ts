/**
 * Copies a live source without replication. Notifications can be lost and omit flushes, so they only reduce the work
 * that remains when writes stop. The result rests on the final comparison, which copies every key that still differs.
 * With a change capture, capture/captured-copy.ts runs that comparison earlier.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Activity, activityOf } from './activity.ts';
import { CapturedCopy, type CopySteps } from './capture/captured-copy.ts';
import { CapturedChanges } from './capture/changes.ts';
import { Changes } from './changes.ts';
import { type Key, retrying, type Sides, withSides } from './client/client.ts';
import type { Endpoint } from '#clients/redis/endpoint.ts';
import { compareSides, type Comparison } from './compare.ts';
import { describeKey } from './difference.ts';
import { RefusedError, ReplyError } from '#clients/redis/errors.ts';
import { CopyError } from './errors.ts';
import { copyLibraries } from './functions.ts';
import { type GuardOptions, LossError, SourceGuard } from './guard.ts';
import { copyDictionaries } from './indexes/dictionaries.ts';
import { copyIndexes } from './indexes/indexes.ts';
import { Journal, type SavedState } from './journal.ts';
import { describeContent, preflight } from './preflight.ts';
import { type Checkpoint, checkSource, checkTarget } from './resume.ts';
import { type Cursors, hasKeys, scanKeys } from './scan.ts';
import { copyKey, isAbsent, transferOf } from './values/key.ts';
import { stagingKeyOf } from './values/staging.ts';
import { Workers } from './workers.ts';

const IDLE_MS = 50;
const REFRESH_INTERVAL_MS = 10_000;
const CHECK_INTERVAL_MS = 1000;
const MAX_WARNINGS = 100;
const EXTRA_KEYS_WARNING =
  'the target keeps data that the source does not have; to delete it, copy again with --mirror';

export interface CopyOptions extends GuardOptions {
  readonly parallel: number;
  /**
   * How to treat data that the target already has: `refuse` it, `replace` the keys that the source also has, or
   * `mirror` the source, which also deletes all other keys.
   */
  readonly existing: 'refuse' | 'replace' | 'mirror';
  readonly skipsIndexes?: boolean;
  readonly indexAliases?: readonly string[] | undefined;
  /** The change capture of a Holdfast source, which replaces notifications. */
  readonly capture?: string;
  /** With `capture`: the target has the data that the source had at its promotion, so no scan copies it. */
  readonly sincePromotion?: boolean;
  /** Called after the scan. Changes are copied until it settles. */
  readonly untilWritesStop: () => Promise<void>;
  readonly onProgress: (line: string) => void;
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
  readonly #changes: Changes | CapturedChanges;
  readonly #guard: SourceGuard;
  readonly #warnings = new Set<string>();
  #refreshedAtMs = performance.now();
  #checkedAtMs = performance.now();
  #positionsSavedAtMs = -Infinity;
  #targetAtStart: Activity | null = null;

  constructor(sides: Sides, options: CopyOptions) {
    this.#sides = sides;
    this.#options = options;
    this.#workers = new Workers(sides, options.parallel);
    this.#journal = new Journal(options.stateFile, sides);
    const onWarning = (message: string): void => this.#warn(message);
    this.#changes =
      options.capture === undefined
        ? new Changes(sides.source, onWarning)
        : new CapturedChanges(sides, options.capture);
    this.#guard = new SourceGuard(sides, { ...options, onWarning });
  }

  async run(): Promise<CopyResult> {
    const { source, target } = this.#sides;
    const changes = this.#changes;
    const saved = await this.#checkStart();
    if (changes instanceof CapturedChanges) await this.#openCapture(changes, saved);
    // A missing permission must not appear only after writes have stopped.
    [, this.#targetAtStart] = await Promise.all([source, target].map(activityOf));
    if (saved === null) {
      await preflight(this.#sides);
      this.#journal.create();
    }
    let isComplete = false;
    try {
      if (saved !== null) await preflight(this.#sides);
      this.#saveCheckpoint();
      await this.#copyDefinitions();
      await this.#receive();
      if (this.#options.sincePromotion !== true) await this.#scan(saved?.cursors ?? {});
      const result = this.#resultOf(
        changes instanceof Changes
          ? await this.#finish(changes)
          : await this.#finishCaptured(changes, saved !== null),
      );
      ({ isComplete } = result);
      return result;
    } finally {
      if (changes instanceof Changes) changes.close();
      if (isComplete) this.#journal.remove();
      else this.#saveCheckpoint();
    }
  }

  /** Throws if the copy could destroy data. Returns the state to resume from, or null for a new copy. */
  async #checkStart(): Promise<SavedState | null> {
    const { source, target } = this.#sides;
    const { existing, parallel, onProgress } = this.#options;
    const saved = await this.#journal.load();
    const content = await describeContent(target);
    if (saved !== null && content !== null) await this.#checkResumedSource(saved.checkpoint);
    else await this.#checkSource();
    if (content === null) {
      if (saved !== null) this.#journal.remove();
      return null;
    }
    // FLUSHALL keeps function libraries, so they do not show that the source is intact.
    const isEmpty =
      !(await hasKeys(source)) && (target.keyCount > 0 || (await describeContent(source)) === null);
    if (existing === 'mirror' && isEmpty) {
      throw new RefusedError(
        'the source has no keys, so --mirror would delete all data of the target: check the source',
      );
    }
    if (saved === null) {
      if (existing !== 'refuse') return null;
      throw new RefusedError(
        `${target.endpoint.label} already has ${content}: add --replace to overwrite the keys and functions that the source also has, or --mirror to also delete the others`,
      );
    }
    if (existing === 'refuse')
      await checkTarget(this.#sides, saved.checkpoint, { parallel, onProgress });
    this.#warn('resuming; the final comparison will copy the changes since the last run');
    return saved;
  }

  async #openCapture(changes: CapturedChanges, saved: SavedState | null): Promise<void> {
    const { sincePromotion, onProgress } = this.#options;
    if (sincePromotion === true) await changes.restartAtPromotion(saved?.positions);
    else await changes.restart(() => onProgress('waiting for the capture to start again'));
  }

  async #checkResumedSource(checkpoint: Checkpoint | null): Promise<void> {
    checkSource(this.#sides, checkpoint, this.#options.stateFile);
    this.#guard.losses = checkpoint?.losses ?? null;
    try {
      await this.#checkSource();
    } catch (error) {
      if (!(error instanceof LossError) || checkpoint === null) throw error;
      // A later run must still refuse if the source's statistics are reset.
      this.#journal.append({ checkpoint: { ...checkpoint, losses: this.#guard.losses } });
      throw new RefusedError(error.message);
    }
  }

  async #checkSource(): Promise<void> {
    await retrying(this.#sides, () => this.#guard.check());
    this.#checkedAtMs = performance.now();
  }

  #saveCheckpoint(cursors?: Cursors): void {
    const { source, target } = this.#sides;
    if (this.#targetAtStart === null) return;
    const checkpoint = {
      source: source.topology.primaries,
      losses: this.#guard.losses,
      target: this.#targetAtStart,
      sent: target.sent,
    };
    this.#journal.append({ checkpoint, ...(cursors && { cursors }) });
  }

  #copyDefinitions(): Promise<void> {
    const { existing, skipsIndexes, indexAliases } = this.#options;
    return retrying(this.#sides, async () => {
      const confirm = this.#guard.begin();
      await copyLibraries(this.#sides, existing === 'mirror', confirm);
      if (skipsIndexes === true) return;
      for (const copy of [copyIndexes, copyDictionaries])
        await copy(
          this.#sides,
          existing !== 'refuse',
          confirm,
          (message) => this.#warn(message),
          indexAliases,
        );
    });
  }

  /** Scanned and changed keys alternate, so that no two workers write the same key. */
  async #scan(cursors: Cursors): Promise<void> {
    const { source } = this.#sides;
    let count = 0;
    for await (const keys of scanKeys(source, cursors)) {
      await this.#copy(keys);
      this.#saveCheckpoint(cursors);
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

  async #finish(changes: Changes): Promise<Omit<CopyResult, 'isComplete'>> {
    await this.#follow();
    await this.#deleteStaleKeys();
    await this.#copyDefinitions();
    await changes.flush();
    const writesBefore = changes.writeCount;
    const comparison = await compareSides(this.#sides, this.#comparisonOptions);
    await this.#checkSource();
    await changes.flush();
    const lateWrites = changes.writeCount - writesBefore;
    if (lateWrites > 0 && comparison.disturbances.length === 0)
      comparison.disturbances.push('the source changed during the comparison: stop all writes');
    return { ...comparison, lateWrites };
  }

  async #finishCaptured(
    changes: CapturedChanges,
    isResumed: boolean,
  ): Promise<Omit<CopyResult, 'isComplete'>> {
    const comparison = await new CapturedCopy(changes, {
      workers: this.#workers,
      comparison: this.#comparisonOptions,
      needsAllEvents: this.#options.sincePromotion === true,
      copyChanges: () => this.#copyChanges(),
      copyDefinitions: () => this.#copyDefinitions(),
      deleteStaleKeys: () => this.#deleteStaleKeys(),
      untilWritesStop: this.#options.untilWritesStop,
    }).run(isResumed);
    await this.#checkSource();
    return { ...comparison, lateWrites: 0 };
  }

  get #comparisonOptions(): CopySteps['comparison'] {
    const { existing } = this.#options;
    const repair = (keys: readonly Key[]): Promise<void> => this.#copy(keys);
    return {
      ...this.#options,
      repair,
      ...(existing === 'mirror' && { repairExtra: repair }),
      ownsTarget: existing !== 'replace',
    };
  }

  #resultOf(comparison: Omit<CopyResult, 'isComplete'>): CopyResult {
    const { missing, different, extra, disturbances } = comparison;
    if (extra > 0) this.#options.onWarning(EXTRA_KEYS_WARNING);
    const unexpected = this.#options.existing === 'replace' ? 0 : extra;
    return {
      ...comparison,
      isComplete: missing + different + unexpected + disturbances.length === 0,
    };
  }

  /** Deletes the keys that this copy wrote and that the source no longer has. */
  async #deleteStaleKeys(): Promise<void> {
    if (this.#options.existing === 'mirror') return;
    const { source, target } = this.#sides;
    for await (const { keys = [] } of this.#journal.records()) {
      const stale = await this.#workers.inBatches(keys, (batch) => source.withoutExisting(batch));
      await this.#workers.map(stale, async (key) => {
        const confirm = this.#guard.begin();
        if (!(await isAbsent(source.key(key)))) return;
        await confirm();
        await target.key(key)('UNLINK');
      });
      this.#options.onProgress('checking for deleted keys');
    }
  }

  async #copyChanges(): Promise<readonly Key[]> {
    const { source, target } = this.#sides;
    if (performance.now() - this.#refreshedAtMs > REFRESH_INTERVAL_MS) {
      await retrying(this.#sides, () => source.refresh());
      this.#refreshedAtMs = performance.now();
      this.#saveCheckpoint();
    }
    if (performance.now() - this.#checkedAtMs > CHECK_INTERVAL_MS) await this.#checkSource();
    await this.#receive();
    const keys = this.#changes.take().filter(({ name }) => !source.isReserved(name));
    // Recording only new keys keeps a frequently changed key from growing the file.
    const created = await this.#workers.inBatches(keys, (batch) => target.withoutExisting(batch));
    await this.#copy(keys, created);
    this.#savePositions();
    return keys;
  }

  async #receive(): Promise<void> {
    await retrying<unknown>(this.#sides, () => this.#changes.receive());
  }

  /** Lets `--since-promotion` resume after the streams have dropped their first events. */
  #savePositions(): void {
    const changes = this.#changes;
    if (this.#options.sincePromotion !== true || changes instanceof Changes) return;
    if (changes.size > 0 || changes.interruption !== '') return;
    if (performance.now() - this.#positionsSavedAtMs < CHECK_INTERVAL_MS) return;
    this.#journal.append({ positions: changes.positions });
    this.#positionsSavedAtMs = performance.now();
  }

  async #copy(keys: readonly Key[], unrecorded = keys): Promise<void> {
    if (unrecorded.length > 0) this.#journal.append({ keys: unrecorded });
    await this.#workers.mapValues(keys, async (key, sizeBytes) => {
      try {
        await copyKey(transferOf(this.#sides, key, sizeBytes), {
          confirm: this.#guard.begin(),
          stage: () => {
            const staging = stagingKeyOf(key);
            this.#journal.append({ keys: [staging] });
            return this.#sides.target.key(staging);
          },
          name: key.name,
        });
      } catch (error) {
        if (!(error instanceof ReplyError) || error.code === 'NOPERM') throw error;
        if (error.code === 'OOM') {
          throw new CopyError(
            `the target has no memory for ${describeKey(key)} (${error.reply}): raise its limit, and run the command again to resume`,
          );
        }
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
