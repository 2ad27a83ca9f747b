/** Takes one source through the stages. The members hold all durable state, so each attempt begins by reading it. */
import { setMaxListeners } from 'node:events';
import type { Logger } from 'pino';
import { LastError } from '#service/companion/last-error.ts';
import { backoffMs } from '#service/retry/backoff.ts';
import { pause, waitFor } from '#service/retry/wait.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { Progress } from '#backup/job/progress.ts';
import type {
  CutoverResult,
  ReplicatorStatus,
  StopReason,
  StreamStatus,
} from '#protocol/replicator/status.ts';
import { inspectCopy, uploadCopy } from '#replicator/target/seeding.ts';
import type { FenceMode, Source, SourceFactory, SourceFence } from '#replicator/target/source.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { SplitOffsets } from '#replicator/target/stream-writer.ts';
import { Target } from '#replicator/target/target.ts';
import type { LoadedConfig } from './config.ts';

const POLL_MS = 250;
const CHECK_INTERVAL_MS = 2000;
const RETRY_MS = 1000;
/** A failed copy loads the source, so its retries back off to this interval. */
const LONGEST_COPY_RETRY_MS = 60_000;

export class Replication {
  /** May be replaced by a configuration with the same `sourceVersion`. */
  config: LoadedConfig;
  readonly #log: Logger;
  readonly #source: Source;
  readonly #error: LastError;
  readonly #splitOffsets: SplitOffsets = new Map();
  #phase: ReplicatorStatus['phase'] = 'checking';
  #findings: ReplicatorStatus['findings'] = [];
  #seeds: ReplicatorStatus['seeds'] = [];
  #progress = { doneBytes: 0, totalBytes: 0 };
  #streams: readonly StreamStatus[] = [];
  #stopReason: StopReason | null = null;
  #target: Target | null = null;
  #isFollowing = false;
  #copyAttempts = 0;

  constructor(config: LoadedConfig, createSource: SourceFactory, log: Logger) {
    this.config = config;
    this.#log = log;
    this.#error = new LastError(log, 'replication');
    this.#source = createSource({
      log,
      config: () => this.config,
      onProgress: (doneBytes, totalBytes) => {
        this.#progress = { doneBytes, totalBytes };
      },
    });
  }

  /** Resolves when the signal is aborted or following has stopped. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.#phase !== 'stopped') {
      const attempt = new AbortController();
      try {
        await this.#attempt(AbortSignal.any([signal, attempt.signal])).finally(() =>
          attempt.abort(),
        );
      } catch (error) {
        await this.#handleFailure(error, signal);
      }
    }
    await this.#source.close();
  }

  status(): ReplicatorStatus {
    this.#updateStreams();
    const times = this.#streams.map(({ timeMs }) => timeMs);
    const { warnings = [] } = this.#source;
    const isDemoted = this.#phase === 'following' && this.#source.isDemoted === true;
    return {
      clusterId: this.config.cluster.clusterId,
      epoch: this.config.epoch,
      phase: isDemoted ? 'demoted' : this.#phase,
      findings: [
        ...this.#findings.filter(({ code }) => !warnings.some((warning) => warning.code === code)),
        ...warnings,
      ],
      ...this.#progress,
      seeds: this.#seeds,
      streams: this.#streams,
      lagMs: times.length === 0 ? null : Math.max(0, Date.now() - Math.min(...times)),
      error: this.#target?.error ?? this.#source.error ?? this.#error.value,
      stopReason: this.#stopReason,
      ...(this.#source.isConnecting === true && { isConnecting: true }),
      ...(this.fence?.undo ? { fence: this.fence.undo } : {}),
    };
  }

  get fence(): SourceFence | undefined {
    return this.#source.fence;
  }

  async cutover(fenceMode: FenceMode): Promise<CutoverResult> {
    const { promotion } = this.config;
    if (promotion?.isForced === true && this.#source.force !== undefined)
      return await this.#source.force(this.#target, promotion.request);
    if (this.#stopReason !== null) {
      const { code, message } = this.#stopReason;
      return { result: 'refused', code, message: `following has stopped: ${message}` };
    }
    if (this.#isFollowing && this.#target !== null)
      return await this.#source.cutover(this.#target, fenceMode);
    const starting = { code: 'NotFollowing', message: 'the replicator is not following yet' };
    return { result: 'waiting', ...(this.status().error ?? starting) };
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    setMaxListeners(0, signal);
    while (this.config.stage === 'check') await this.#check(signal);
    if (this.config.stage === 'seed' && this.#target === null) await this.#seed(signal);
    signal.throwIfAborted();
    const { epoch, stage } = this.config;
    this.#phase = stage === 'demote' ? 'demoting' : 'following';
    const target = new Target(
      { log: this.#log, config: () => this.config },
      signal,
      this.#splitOffsets,
    );
    this.#target = target;
    const states = await target.read();
    if (
      states.some((state) => state.epoch > epoch || (state.epoch === epoch && !state.isFollowing))
    ) {
      throw new Error('the cluster has been promoted');
    }
    const reasons = states.flatMap((state) =>
      state.epoch === epoch ? (state.stopReason ?? []) : [],
    );
    this.#stopReason =
      reasons.find((reason) => reason.isInconsistent) ?? this.#stopReason ?? reasons.at(0) ?? null;
    if (this.#stopReason === null) {
      await this.#follow(target, signal);
      return;
    }
    await target.stop(this.#stopReason);
    this.#error.clear();
    this.#phase = 'stopped';
  }

  async #check(signal: AbortSignal): Promise<void> {
    this.#findings = await this.#source.check(signal);
    this.#error.clear();
    this.#phase = this.#findings.some(({ severity }) => severity === 'error')
      ? 'checking'
      : 'checked';
    await this.#waitForChange(CHECK_INTERVAL_MS, signal);
    signal.throwIfAborted();
  }

  /** Resolves when a shard is formed, even if the configuration is stale. */
  async #seed(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const held = await inspectCopy(this.config.cluster);
      if (held === 'formed') break;
      this.#seeds = held ?? (await this.#copy(signal));
      this.#phase = 'seeded';
      this.#error.clear();
      await pause(POLL_MS, signal);
    }
    this.#copyAttempts = 0;
  }

  async #copy(signal: AbortSignal): Promise<ReplicatorStatus['seeds']> {
    this.#phase = 'seeding';
    this.#seeds = [];
    if (this.#copyAttempts++ === 0) this.#error.clear();
    const copy = await this.#source.seed(signal);
    const progress = new Progress((report) => {
      signal.throwIfAborted();
      this.#error.clear();
      if (report.type === 'progress')
        this.#progress = { doneBytes: report.doneBytes, totalBytes: report.totalBytes };
    });
    const seeds = await uploadCopy(this.config, copy, progress);
    this.#progress.doneBytes = this.#progress.totalBytes;
    return seeds;
  }

  async #follow(target: Target, signal: AbortSignal): Promise<void> {
    if (this.config.stage === 'demote') {
      if (this.#source.demote === undefined)
        throw new Error('a demotion requires spec.follow.archive');
      await this.#source.demote(target, signal);
    }
    this.#phase = 'following';
    this.#isFollowing = true;
    // An error that recurs at once stays in the status.
    const recovery = setTimeout(() => this.#error.clear(), RETRY_MS);
    try {
      await this.#source.follow(target, signal);
    } finally {
      clearTimeout(recovery);
      this.#isFollowing = false;
      this.#updateStreams();
    }
  }

  async #handleFailure(error: unknown, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const reason = stopReasonOf(error);
    // A demotion that fails leaves no following shard to stop.
    if (reason === null || this.#phase === 'demoting') {
      this.#error.set(error);
      await this.#waitForChange(
        backoffMs(this.#copyAttempts, RETRY_MS, LONGEST_COPY_RETRY_MS),
        signal,
      );
      return;
    }
    this.#log.error(reason, 'following has stopped');
    this.#stopReason = reason;
    // If the shards are formed, the next attempt logs the reason on them.
    if (this.#target === null) this.#phase = 'stopped';
  }

  async #waitForChange(longestMs: number, signal: AbortSignal): Promise<void> {
    const { config } = this;
    const deadlineMs = performance.now() + longestMs;
    await waitFor(() => this.config !== config || performance.now() >= deadlineMs, signal);
  }

  /** Keeps the last known positions while the target is unreachable, so that the lag keeps growing. */
  #updateStreams(): void {
    const streams = Object.entries(this.#target?.positions() ?? {})
      .filter(([, { hasEnded }]) => hasEnded !== true)
      .map(([name, { offset, timeMs }]) => ({ name, offset, timeMs }));
    if (streams.length > 0) this.#streams = streams;
  }
}

function stopReasonOf(error: unknown): StopReason | null {
  if (error instanceof StopFollowing) return error.reason;
  if (!(error instanceof BackupJobError) || error.code !== 'UnsupportedSource') return null;
  return { code: error.code, message: error.message, isInconsistent: false };
}
