/** Takes a base backup when no recent one leads to the current chains, and maintains the archive in between. */
import type { Logger } from 'pino';
import type { Archive } from '#backup/archive/archive.ts';
import { Audit } from '#backup/archive/audit.ts';
import { loadBases, type Unreadable } from '#backup/archive/load.ts';
import { prune } from '#backup/archive/maintenance.ts';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import { type Chain, isSameChain } from '#backup/timeline/chain.ts';
import { expiredOf } from '#backup/timeline/retention.ts';
import { blockerOf, coveragesOf, damageAfter } from '#backup/timeline/windows.ts';
import { backoffMs } from '#service/retry/backoff.ts';
import { BaseBackup } from './base-backup.ts';
import { LastError } from '#service/companion/last-error.ts';
import type { ShardArchiver } from './shard-archiver.ts';
import type { TimelineCache } from './timeline-cache.ts';
import { pause } from '#service/retry/wait.ts';

const POLL_MS = 250;
const MAINTENANCE_INTERVAL_MS = 3_600_000;
const MAINTENANCE_RETRY_MS = 30_000;
/** The longest time for which an audit delays a base backup. */
const AUDIT_SLICE_MS = 10_000;
/** Each attempt costs a snapshot of every shard, so the pause doubles up to this limit. */
const MAX_RETRY_MS = 600_000;
const FIRST_RETRY_MS = 1000;
/** How long ranges close early after a base backup, so that its window opens without waiting for the interval. */
const OPENING_MS = 3000;
/** A base that is dated further in the future was taken while the archiver's clock was ahead. */
const CLOCK_SKEW_MS = 60_000;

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
  readonly #audit: Audit;
  #interruptionDueMs = 0;
  #maintenanceDueMs = 0;
  #baseAllowedMs = 0;
  #baseFailures = 0;

  constructor(host: SchedulerHost, log: Logger) {
    this.#host = host;
    this.#log = log;
    this.#audit = new Audit(host.archive, () => this.#isAuditInterrupted());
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

  /** True if the window of a recent base grows with the current chains. */
  #hasRecentBase(): boolean {
    const { timeline, currentChains, config } = this.#host;
    return coveragesOf(timeline).some((coverage) => {
      const ageMs = Date.now() - Date.parse(coverage.base.manifest.completedAt);
      const isRecent = ageMs > -CLOCK_SKEW_MS && ageMs < config.baseIntervalMs;
      return isRecent && blockerOf(coverage, timeline, currentChains) === null;
    });
  }

  #openShards(): ShardArchiver[] {
    return this.#host.shards.filter(({ status }) => status.state !== 'closed');
  }

  #isBaseDue(): boolean {
    const shards = this.#openShards();
    const isArchiving = shards.every(({ chain, error }) => chain !== null && error.value === null);
    if (shards.length === 0 || !isArchiving || this.#stopping.signal.aborted) return false;
    return !this.#hasRecentBase();
  }

  async #tryBase(): Promise<void> {
    try {
      // Another archiver may have taken the base already.
      await this.#reloadBases();
      if (this.#isBaseDue()) await this.#takeBase();
      this.baseError.clear();
      this.#baseFailures = 0;
    } catch (error) {
      this.baseError.set(error);
      const retryMs = backoffMs(this.#baseFailures++, FIRST_RETRY_MS, MAX_RETRY_MS);
      this.#baseAllowedMs = performance.now() + retryMs;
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
    const startMs = Math.max(...coveragesOf(timeline).map(({ fromMs }) => fromMs));
    const opening = AbortSignal.timeout(OPENING_MS);
    await Promise.all(shards.map((shard) => shard.flushPast(startMs, opening)));
    this.#maintenanceDueMs = 0;
  }

  async #reloadBases(): Promise<void> {
    const unreadable: Unreadable[] = [];
    this.#host.timeline.replaceBases(await loadBases(this.#host.archive, unreadable), unreadable);
  }

  async #tryMaintenance(): Promise<void> {
    try {
      await this.#reloadBases();
      await this.#prune();
      const isComplete = await this.#findDamage();
      this.maintenanceError.clear();
      this.#maintenanceDueMs = isComplete ? performance.now() + MAINTENANCE_INTERVAL_MS : 0;
    } catch (error) {
      this.maintenanceError.set(error);
      this.#maintenanceDueMs = performance.now() + MAINTENANCE_RETRY_MS;
    }
  }

  #isAuditInterrupted(): boolean {
    if (this.#stopping.signal.aborted) return true;
    const nowMs = performance.now();
    if (nowMs < this.#interruptionDueMs) return false;
    if (nowMs >= this.#baseAllowedMs && this.#isBaseDue()) return true;
    this.#interruptionDueMs = nowMs + AUDIT_SLICE_MS;
    return false;
  }

  /**
   * Removes the times behind damaged ranges from the windows, and ends each chain that is damaged after the newest
   * base. Returns false if the audit was interrupted.
   */
  async #findDamage(): Promise<boolean> {
    const { timeline } = this.#host;
    this.#interruptionDueMs = performance.now() + AUDIT_SLICE_MS;
    const damage = await this.#audit.run(timeline);
    if (damage === null) return false;
    timeline.damage = damage;
    for (const { chain, index } of damage) {
      this.#log.error(
        { shard: chain.shard, chain: chain.number, index },
        'a range of the archive is missing or unreadable; check the lifecycle rules of the store and the encryption keys',
      );
    }
    const base = coveragesOf(timeline).at(-1)?.base;
    const recent =
      base === undefined ? [] : damageAfter(base, timeline).filter(({ needsKey }) => !needsKey);
    for (const shard of this.#openShards()) {
      const chain = timeline.newestChain(shard.name);
      if (chain !== null && recent.some((one) => isSameChain(one.chain, chain)))
        shard.abandonChain();
    }
    return true;
  }

  async #prune(): Promise<void> {
    const { archive, timeline, config, currentChains: current } = this.#host;
    const expired = expiredOf({
      timeline,
      current,
      unreadable: { bases: timeline.unreadableBases, chains: timeline.unreadableChains },
      retentionMs: config.retentionMs,
      nowMs: Date.now(),
    });
    for (const base of expired.bases) timeline.forgetBase(base);
    await prune(archive, expired, timeline.highest);
    for (const { chain, keepFrom } of expired.ranges)
      if (keepFrom === Infinity) timeline.forget(chain);
    for (const base of expired.bases) this.#log.info({ base }, 'deleted an expired base backup');
  }
}
