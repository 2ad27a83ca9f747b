/** Archives all shards of a cluster into one store with one set of keys. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { Archive } from '#backup/archive/archive.ts';
import { loadTimeline } from '#backup/archive/load.ts';
import { markOutlived } from '#backup/archive/outlived.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { openStore } from '#backup/store/open.ts';
import { type Chain, isClosed, lastTimeOf } from '#backup/timeline/chain.ts';
import { coveragesOf, gapsOf, windowsOf } from '#backup/timeline/windows.ts';
import { BaseScheduler, type SchedulerHost } from './base-scheduler.ts';
import { ChainWriter } from './chain-writer.ts';
import type { LoadedConfig } from './config.ts';
import { type RangeLimits, ShardArchiver } from './shard-archiver.ts';
import { ShardMembers } from './shard-members.ts';
import { TimelineCache } from './timeline-cache.ts';
import { waitFor } from '#service/retry/wait.ts';

/** The shards divide this size among their open ranges. */
const OPEN_RANGES_BYTES = 16 << 20;
const MIN_RANGE_BYTES = 256 << 10;
const MAX_RANGE_BYTES = 2 << 20;
/** A cluster counts as stopped after this many polls in a row without a running member. */
const STOPPED_POLLS = 3;
const MEMBER_POLL_MS = 500;
/** An idle shard logs an entry within this time. */
const IDLE_ENTRY_MS = 2000;

export interface Observers {
  readonly log: Logger;
  readonly onStored: (sizeBytes: number) => void;
}

export class ClusterArchiver implements SchedulerHost {
  readonly archive: Archive;
  readonly timeline: TimelineCache;
  config: LoadedConfig;
  shards: readonly ShardArchiver[] = [];
  readonly #observers: Observers;
  readonly #scheduler: BaseScheduler;
  readonly #scheduling: Promise<void>;
  /** The last run for each shard name. The next one waits for it, because both would write the same chains. */
  readonly #runs = new Map<string, Promise<void>>();

  /** Loads the archive and starts archiving. Rejects if the store cannot be read. */
  static async start(config: LoadedConfig, observers: Observers): Promise<ClusterArchiver> {
    const store = await openStore(config);
    try {
      const { name: cluster, clusterId } = config.cluster;
      const archive = new Archive(store, { cluster, clusterId });
      const loaded = await loadTimeline(archive);
      for (const { error } of loaded.unreadable)
        observers.log.warn({ error: error.message }, 'ignoring an unreadable object');
      return new ClusterArchiver(archive, new TimelineCache(loaded), config, observers);
    } catch (error) {
      store.close();
      throw error;
    }
  }

  private constructor(
    archive: Archive,
    timeline: TimelineCache,
    config: LoadedConfig,
    observers: Observers,
  ) {
    this.archive = archive;
    this.timeline = timeline;
    this.config = config;
    this.#observers = observers;
    this.#scheduler = new BaseScheduler(this, observers.log);
    this.configure(config);
    this.#scheduling = this.#scheduler.run();
  }

  get currentChains(): readonly Chain[] {
    return this.config.cluster.shards.flatMap(({ name }) => this.timeline.newestChain(name) ?? []);
  }

  /** Applies a configuration with the same `archiveVersion`. */
  configure(config: LoadedConfig): void {
    const before = this.shards;
    this.config = config;
    this.shards = config.cluster.shards.map((access) => {
      const shard = before.find(
        ({ name, members }) => name === access.name && members.overlaps(access),
      );
      shard?.members.configure(config, access);
      return shard ?? this.#startShard(access);
    });
    const removed = before.filter((shard) => !this.shards.includes(shard));
    for (const shard of removed) shard.stop();
    // The backup would wait for a removed shard, or for slots that have moved to a shard that it does not know.
    const { running } = this.#scheduler;
    const hasGrown = this.shards.length > before.length;
    if (removed.length > 0 || (hasGrown && running?.awaitsCheckpoints === true)) running?.cancel();
  }

  status(): ArchiverStatus {
    const { timeline, shards } = this;
    const { running, baseError, maintenanceError } = this.#scheduler;
    const errors = [...shards.map(({ error }) => error), baseError, maintenanceError];
    return {
      clusterId: this.archive.clusterId,
      windows: windowsOf(timeline),
      gaps: gapsOf(timeline, this.currentChains),
      lagMs: Math.max(0, ...shards.map((shard) => shard.lagMs)),
      shards: shards.map(({ status }) => status),
      base: coveragesOf(timeline).at(-1)?.base.object ?? '',
      pauseMigrations: running?.awaitsCheckpoints === true,
      missingKeys: timeline.missingKeys,
      error: errors.find(({ value }) => value !== null)?.value ?? null,
    };
  }

  /** Makes every committed write restorable, and returns true if that succeeded before the signal was aborted. */
  async drain(signal: AbortSignal): Promise<boolean> {
    const { shards } = this;
    const nowMs = Date.now();
    for (const shard of shards) shard.isDraining = true;
    const results = await Promise.allSettled(shards.map((shard) => shard.flush(signal)));
    const flushed = shards.filter((_, at) => results[at].status === 'fulfilled');
    const storedMs = Math.max(0, ...flushed.map(({ status }) => status.timeMs));
    // The archiver's clock may be ahead of the shards, and a shard that does not respond never reaches the time.
    const timeMs = Math.max(storedMs, Math.min(nowMs, storedMs + IDLE_ENTRY_MS));
    await Promise.all(flushed.map((shard) => shard.flushPast(timeMs, signal)));
    const isRestorable = (): boolean =>
      coveragesOf(this.timeline).some(({ fromMs, toMs }) => toMs >= Math.max(fromMs, timeMs));
    // The first base backup may be about to complete.
    await waitFor(() => isRestorable() || this.#scheduler.running === null, signal);
    return isRestorable();
  }

  /**
   * Resolves when the requests in flight have ended.
   * @param memberStopWaitMs see `ArchiverConfig`.
   */
  async stop(memberStopWaitMs?: number): Promise<void> {
    this.#scheduler.stop();
    for (const shard of this.shards) shard.stop();
    // A base backup can take long to end, and does not change the chains.
    await Promise.all(this.#runs.values());
    if (memberStopWaitMs !== undefined && (await this.#keepsRunning(memberStopWaitMs))) {
      await markOutlived(this.archive, this.timeline.chains).catch((error: unknown) =>
        this.#observers.log.warn({ error: String(error) }, 'cannot mark the archive as outlived'),
      );
    }
    await this.#scheduling;
    for (const { members } of this.shards) members.close();
    this.archive.store.close();
  }

  async #keepsRunning(waitMs: number): Promise<boolean> {
    const untilMs = performance.now() + waitMs;
    for (let misses = 0; misses < STOPPED_POLLS; await sleep(MEMBER_POLL_MS)) {
      const running = await Promise.all(this.shards.map(({ members }) => members.isRunning()));
      misses = running.includes(true) ? 0 : misses + 1;
      if (misses === 0 && performance.now() >= untilMs) return true;
    }
    return false;
  }

  #startShard(access: ShardAccess): ShardArchiver {
    const { name } = access;
    const times = this.currentChains
      .filter((chain) => !isClosed(chain))
      .map(lastTimeOf)
      .filter((timeMs) => timeMs > 0);
    const shard = new ShardArchiver({
      name,
      namespace: this.config.cluster.namespace,
      members: new ShardMembers(this.config, access),
      writer: new ChainWriter(this.archive, this.timeline, name),
      limits: () => rangeLimitsOf(this.config),
      absentUntilMs: times.length === 0 ? 0 : Math.min(...times),
      onStored: this.#observers.onStored,
      log: this.#observers.log.child({ shard: name }),
    });
    const previous = this.#runs.get(name) ?? Promise.resolve();
    this.#runs.set(
      name,
      previous.then(() => shard.run()),
    );
    return shard;
  }
}

function rangeLimitsOf({ cluster, intervalMs }: LoadedConfig): RangeLimits {
  const shareBytes = Math.floor(OPEN_RANGES_BYTES / cluster.shards.length);
  return {
    sizeBytes: Math.max(MIN_RANGE_BYTES, Math.min(shareBytes, MAX_RANGE_BYTES)),
    ageMs: intervalMs,
  };
}
