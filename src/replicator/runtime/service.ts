/** Keeps a {@link Replication} running as the configuration file describes. An invalid file changes nothing. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { ConfigWatcher } from '#service/companion/config-watcher.ts';
import {
  CUTOVER_TIMEOUT_MS,
  type CutoverCheck,
  type CutoverResult,
  type ReplicatorStatus,
} from '#protocol/replicator/status.ts';
import type { FenceMode, SourceFactory } from '#replicator/target/source.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import { loadConfig, type LoadedConfig } from './config.ts';
import { Replication } from './replication.ts';

const POLL_MS = 100;
const UNFENCE_MS = 1500;
const UNFINISHED: CutoverResult = {
  result: 'waiting',
  code: 'Checking',
  message: 'the comparison with the source has not finished',
};
const UNAUTHORIZED: CutoverResult = {
  result: 'refused',
  code: 'Unauthorized',
  message: "the request for the fence lacks the token of the replicator's spool key",
};

export class ReplicatorService {
  readonly routes = new Map<string, (token: string) => Promise<object>>([
    ['/cutover', (token) => this.cutover(token)],
    ['/fence', (token) => this.fence(token)],
    ['/unfence', (token) => this.unfence(token)],
  ]);
  readonly #watcher: ConfigWatcher<LoadedConfig>;
  readonly #create: () => Replication;
  #replication: Replication;

  /** Throws if the configuration is invalid. */
  constructor(path: string, createSource: SourceFactory, log: Logger) {
    this.#watcher = new ConfigWatcher(() => loadConfig(path), log);
    this.#create = () => new Replication(this.config, createSource, log);
    this.#replication = this.#create();
  }

  get config(): LoadedConfig {
    return this.#watcher.current;
  }

  /** Runs until the signal is aborted. Two replications never overlap, because they would share the spool. */
  async run(signal: AbortSignal): Promise<void> {
    for (;;) {
      const current = new AbortController();
      await Promise.all([
        this.#replication.run(current.signal),
        this.#watchConfig(signal).then(() => current.abort()),
      ]);
      if (signal.aborted) return;
      this.#replication = this.#create();
    }
  }

  status(): ReplicatorStatus {
    const status = this.#replication.status();
    return { ...status, error: status.error ?? this.#watcher.error.value };
  }

  /** With a token, the check fences a source that is idle. */
  cutover(token = ''): Promise<CutoverCheck> {
    if (token !== '') return this.#checkWithFence(token, 'if-idle');
    return this.#answer((replication) => replication.cutover('never'));
  }

  /** Fences the source, and then runs the cutover check. */
  fence(token: string): Promise<CutoverCheck> {
    return this.#checkWithFence(token, 'always');
  }

  /** The status shows whether the fence is gone. */
  async unfence(token: string): Promise<object> {
    const { fence } = this.#replication;
    if (fence === undefined || !(await fence.accepts(token))) return UNAUTHORIZED;
    await Promise.race([fence.remove(), sleep(UNFENCE_MS, null, { ref: false })]);
    return {};
  }

  #checkWithFence(token: string, mode: FenceMode): Promise<CutoverCheck> {
    return this.#answer(async (replication) =>
      (await replication.fence?.accepts(token)) ? await replication.cutover(mode) : UNAUTHORIZED,
    );
  }

  /** A late result is discarded, because the source may have accepted writes since the check began. */
  async #answer(
    check: (replication: Replication) => Promise<CutoverResult>,
  ): Promise<CutoverCheck> {
    const { cluster, epoch, source, promotion } = this.#replication.config;
    const result = await Promise.race([
      check(this.#replication).catch(failedCheck),
      sleep(CUTOVER_TIMEOUT_MS, UNFINISHED, { ref: false }),
    ]);
    const request = source.kind === 'archive' && { request: promotion?.request ?? '' };
    return { clusterId: cluster.clusterId, epoch, ...request, ...result };
  }

  /** Resolves when the replication must end. */
  async #watchConfig(signal: AbortSignal): Promise<void> {
    while (
      !signal.aborted &&
      this.config.sourceVersion === this.#replication.config.sourceVersion
    ) {
      this.#replication.config = this.config;
      await this.#watcher.poll(POLL_MS, signal);
    }
  }
}

function failedCheck(error: unknown): CutoverResult {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof StopFollowing)
    return { result: 'refused', code: error.reason.code, message };
  return { result: 'waiting', code: 'CheckFailed', message };
}
