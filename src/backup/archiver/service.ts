/** Keeps a {@link ClusterArchiver} running as the configuration file describes. An invalid file changes nothing. */
import { isDeepStrictEqual } from 'node:util';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import { ConfigWatcher } from '#service/companion/config-watcher.ts';
import { ClusterArchiver, type Observers } from './cluster-archiver.ts';
import { loadConfig, type LoadedConfig } from './config.ts';
import { SplitWatcher } from './split-watcher.ts';
import { LastError } from '#service/companion/last-error.ts';

const POLL_MS = 250;
const RETRY_MS = 1000;
export const DRAIN_MS = 6000;

export class ArchiverService {
  /** True once the shutdown has made all committed writes restorable. */
  isDrained = false;
  readonly #watcher: ConfigWatcher<LoadedConfig>;
  readonly #observers: Observers;
  readonly #startError: LastError;
  readonly #splitWatcher: SplitWatcher;
  #archiver: ClusterArchiver | null = null;
  #stoppedMs = Date.now();

  /** Throws if the configuration is invalid. */
  constructor(path: string, observers: Observers) {
    this.#watcher = new ConfigWatcher(() => loadConfig(path), observers.log);
    this.#observers = observers;
    this.#startError = new LastError(observers.log, 'opening the archive');
    this.#splitWatcher = new SplitWatcher(observers.log);
  }

  get config(): LoadedConfig {
    return this.#watcher.current;
  }

  /** Archives until the signal is aborted, and then stores the remaining entries. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    void this.#splitWatcher.run(() => this.config, signal);
    while (!signal.aborted) {
      if (this.#archiver === null) await this.#start();
      const delayMs = this.#archiver === null ? RETRY_MS : POLL_MS;
      await this.#watcher.poll(delayMs, signal, (next) => this.#apply(next));
    }
    this.isDrained = (await this.#archiver?.drain(AbortSignal.timeout(DRAIN_MS))) ?? false;
    await this.#archiver?.stop(this.config.memberStopWaitMs);
  }

  /** Returns null while the archive is being loaded. */
  status(): ArchiverStatus | null {
    const error = this.#watcher.error.value ?? this.#startError.value;
    const status = this.#archiver?.status();
    const { result: splitCheck } = this.#splitWatcher;
    if (status !== undefined)
      return { ...status, error: status.error ?? error, ...(splitCheck && { splitCheck }) };
    if (error === null) return null;
    const { clusterId, shards } = this.config.cluster;
    return {
      clusterId,
      windows: [],
      gaps: [],
      lagMs: Math.max(0, Date.now() - this.#stoppedMs),
      shards: shards.map(({ name }) => ({ name, state: 'starting', index: 0, timeMs: 0 })),
      base: '',
      pauseMigrations: false,
      error,
    };
  }

  async #start(): Promise<void> {
    try {
      this.#archiver = await ClusterArchiver.start(this.config, this.#observers);
      this.#startError.clear();
    } catch (error) {
      this.#startError.set(error);
    }
  }

  #apply(config: LoadedConfig): void {
    this.#observers.log.info('the configuration has changed');
    if (config.archiveVersion === this.config.archiveVersion) {
      this.#archiver?.configure(config);
    } else {
      // The old store may be unreachable, and overlapping archivers are harmless, so the next one does not wait.
      const isMoved = !isDeepStrictEqual(config.store, this.config.store);
      void this.#archiver?.stop(isMoved ? 0 : undefined);
      this.#archiver = null;
      this.#stoppedMs = Date.now();
    }
  }
}
