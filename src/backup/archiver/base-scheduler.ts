/** Takes a base backup when no recent one leads to the current chains, and maintains the archive in between. */
import type { Logger } from 'pino';
import type { Archive } from '#backup/archive/archive.ts';
import { loadBases } from '#backup/archive/load.ts';
import { lacksRanges, prune } from '#backup/archive/maintenance.ts';
import type { ArchiverConfig } from '#backup/catalog/archiver.ts';
import type { Base, Chain } from '#backup/timeline/chain.ts';
import { expiredOf, neededFrom } from '#backup/timeline/retention.ts';
import { blockerOf, coveragesOf, startTimeOf } from '#backup/timeline/windows.ts';
import { BaseBackup } from './base-backup.ts';
import { LastError } from '#backup/companion/last-error.ts';
import type { ShardArchiver } from './shard-archiver.ts';
import type { TimelineCache } from './timeline-cache.ts';
import { pause } from '#backup/companion/wait.ts';

const POLL_MS = 250;
const MAINTENANCE_INTERVAL_MS = 3_600_000;
const MAINTENANCE_RETRY_MS = 30_000;
/** Each attempt costs a snapshot of every shard, so the pause doubles up to this limit. */
const MAX_RETRY_MS = 600_000;
const FIRST_RETRY_MS = 1000;
/** How long ranges close early after a base backup, so that its window opens without waiting for the interval. */
const OPENING_MS = 3000;

export interface SchedulerHost {
  readonly archive: Archive;
  readonly timeline: TimelineCache;
  readonly config: ArchiverConfig;
  readonly shards: readonly ShardArchiver[];
  readonly currentChains: readonly Chain[];
}

export class BaseScheduler {
  readonly baseError: LastError;
  readonly maintenanceError: LastError;
  running: BaseBackup | null = null;
  readonly #host: SchedulerHost;
  readonly #log: Logger;
  readonly #stopping = new AbortController();
  #maintenanceDueMs = 0;
  #baseAllowedMs = 0;
  #retryMs = FIRST_RETRY_MS;

  constructor(host: SchedulerHost, log: Logger) {
    this.#host = host;
    this.#log = log;
    this.baseError = new LastError(log, 'the base backup');
    this.maintenanceError = new LastError(log, 'the maintenance of the archive');
  }

  /** Runs until {@link stop} is called. Never rejects. */
  async run(): Promise<void> {
    for (const { signal } = this.#stopping; !signal.aborted; await pause(POLL_MS, signal)) {
      if (performance.now() >= this.#baseAllowedMs && this.#isBaseDue()) await this.#tryBase();
      // Maintenance also runs while uploads fail, because it frees space in a full store.
      if (performance.now() >= this.#maintenanceDueMs && !signal.aborted)
        await this.#tryMaintenance();
    }
  }

  stop(): void {
    this.#stopping.abort();
    this.running?.cancel();
  }

  /** Returns the newest base whose window grows with the current chains. */
  #currentBase(): Base | undefined {
    const { timeline, currentChains } = this.#host;
    return coveragesOf(timeline).findLast((one) => blockerOf(one, timeline, currentChains) === null)
      ?.base;
  }

  #openShards(): ShardArchiver[] {
    return this.#host.shards.filter(({ status }) => status.state !== 'closed');
  }

  #isBaseDue(): boolean {
    const shards = this.#openShards();
    const isArchiving = shards.every(({ chain, error }) => chain !== null && error.value === null);
    if (shards.length === 0 || !isArchiving || this.#stopping.signal.aborted) return false;
    const base = this.#currentBase();
    if (base === undefined) return true;
    const ageMs = Date.now() - Date.parse(base.manifest.completedAt);
    return ageMs >= this.#host.config.baseIntervalMs;
  }

  async #tryBase(): Promise<void> {
    try {
      // Another archiver may have taken the base already.
      await this.#reloadBases();
      if (this.#isBaseDue()) await this.#takeBase();
      this.baseError.clear();
      this.#retryMs = FIRST_RETRY_MS;
    } catch (error) {
      this.baseError.set(error);
      this.#baseAllowedMs = performance.now() + this.#retryMs;
      this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
    } finally {
      this.running = null;
    }
  }

  async #takeBase(): Promise<void> {
    const { archive, timeline, config } = this.#host;
    const shards = this.#openShards();
    const backup = new BaseBackup(archive, shards, timeline.highest);
    this.running = backup;
    if (!(await backup.take(config))) return;
    this.#log.info({ base: backup.name }, 'completed a base backup');
    await this.#reloadBases();
    const startMs = Math.max(...timeline.bases.map(startTimeOf));
    const opening = AbortSignal.timeout(OPENING_MS);
    await Promise.all(shards.map((shard) => shard.flushPast(startMs, opening)));
    this.#maintenanceDueMs = 0;
  }

  async #reloadBases(): Promise<void> {
    this.#host.timeline.bases = await loadBases(this.#host.archive, []);
  }

  async #tryMaintenance(): Promise<void> {
    try {
      await this.#reloadBases();
      await this.#prune();
      await this.#audit();
      this.maintenanceError.clear();
      this.#maintenanceDueMs = performance.now() + MAINTENANCE_INTERVAL_MS;
    } catch (error) {
      this.maintenanceError.set(error);
      this.#maintenanceDueMs = performance.now() + MAINTENANCE_RETRY_MS;
    }
  }

  /** Ends each chain that has lost a range after the newest base. That causes a gap and a new base. */
  async #audit(): Promise<void> {
    const { archive, timeline } = this.#host;
    const base = coveragesOf(timeline).at(-1)?.base;
    if (base === undefined) return;
    for (const shard of this.#openShards()) {
      const chain = timeline.newestChain(shard.name);
      if (chain === null || !(await lacksRanges(archive, chain, neededFrom(base, chain)))) continue;
      this.#log.error(
        { shard: shard.name },
        'a range of the archive was deleted; check the lifecycle rules of the store',
      );
      shard.abandonChain();
    }
  }

  async #prune(): Promise<void> {
    const { archive, timeline, config, currentChains: current } = this.#host;
    const expired = expiredOf({
      timeline,
      current,
      retentionMs: config.retentionMs,
      nowMs: Date.now(),
    });
    timeline.bases = timeline.bases.filter((base) => !expired.bases.includes(base));
    await prune(archive, expired, timeline.highest);
    for (const { chain, keepFrom } of expired.ranges)
      if (keepFrom === Infinity) timeline.forget(chain);
    for (const { manifest } of expired.bases)
      this.#log.info({ base: manifest.backup }, 'deleted an expired base backup');
  }
}
