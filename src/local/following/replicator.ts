/** Runs the replicator of a local cluster, and restarts it when its source or its epoch changes. */
import { isDeepStrictEqual } from 'node:util';
import { CompanionProcess } from '#local/backups/companion-process.ts';
import { recordLocationOf, type ResolvedLocation } from '#local/backups/location.ts';
import { type ClusterFiles, readText } from '#local/files.ts';
import { REPLICATOR_MAIN } from '#local/programs.ts';
import type { ProcessEvent } from '#local/supervisor.ts';
import { requestCutover, requestReplicatorStatus } from '#clients/companion/replicator.ts';
import type { ObservedFollowing } from '#control/topology/following/inputs.ts';
import type { CutoverStep } from '#protocol/replicator/status.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import { grantSource, type ResolvedSource } from './source.ts';

/** The time for which a replicator that is starting or restarting may be silent. */
const SILENCE_MS = 20_000;

interface Running extends Pick<ReplicatorConfig, 'source' | 'epoch'> {
  readonly resolved: readonly [ResolvedSource, own: ResolvedLocation | null];
  readonly process: CompanionProcess<ReplicatorConfig>;
}

export class Replicator {
  readonly #files: ClusterFiles;
  readonly #onEvent: (event: ProcessEvent) => void;
  #running: Running | null = null;
  #lastSeenAtMs = 0;
  #isClosed = false;

  constructor(files: ClusterFiles, onEvent: (event: ProcessEvent) => void) {
    this.#files = files;
    this.#onEvent = onEvent;
  }

  get pid(): number | null {
    return this.#running?.process.pid ?? null;
  }

  async run(
    source: ResolvedSource,
    archiveLocation: ResolvedLocation | null,
    config: Omit<ReplicatorConfig, 'source' | 'listen'>,
  ): Promise<void> {
    const { epoch } = config;
    const followed = source.kind === 'archive' ? source.location : null;
    const resolved = [source, recordLocationOf(archiveLocation, followed)] as const;
    if (this.#running?.epoch !== epoch || !isDeepStrictEqual(this.#running.resolved, resolved))
      await this.stop();
    if (this.#isClosed) return;
    this.#running ??= this.#prepare(resolved, epoch);
    this.#running.process.run({ ...config, source: this.#running.source });
  }

  async observe(step: CutoverStep | null): Promise<Omit<ObservedFollowing, 'states'>> {
    if (this.#running === null) return { replicator: null, cutover: null, problem: '' };
    const { process } = this.#running;
    const spoolKey = (step && readText(this.#files.replicator.spoolKey)) ?? '';
    const cutover =
      step && (await process.request((host, port) => requestCutover(host, port, step, spoolKey)));
    // The status is read afterwards, so that it reports the fence.
    const replicator = await process.request(requestReplicatorStatus);
    if (replicator !== null) this.#lastSeenAtMs = performance.now();
    const isSilent = performance.now() - this.#lastSeenAtMs > SILENCE_MS;
    const problem = isSilent
      ? `the replicator does not respond: see ${this.#files.replicator.log}`
      : '';
    return { replicator, cutover, problem };
  }

  async stop(): Promise<void> {
    await this.#running?.process.stop();
    this.#running = null;
  }

  /** Stops the replicator permanently. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.stop();
  }

  #prepare(resolved: Running['resolved'], epoch: number): Running {
    const { source, env } = grantSource(...resolved, this.#files);
    const process = new CompanionProcess<ReplicatorConfig>({
      name: 'replicator',
      program: REPLICATOR_MAIN,
      files: this.#files.replicator,
      env,
      onEvent: this.#onEvent,
    });
    this.#lastSeenAtMs = performance.now();
    return { resolved, source, epoch, process };
  }
}
