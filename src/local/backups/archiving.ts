/**
 * Implements `spec.pointInTimeRecovery` for a local cluster: runs the archiver while the field is on, reports changes
 * of its health, and decides which steps wait for the archive.
 */
import { isDeepStrictEqual } from 'node:util';
import type { FollowStatus } from '#api/follow/status.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { archiveSettings, type PointInTimeRecovery } from '#api/point-in-time.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import type { ClusterFiles } from '#local/files.ts';
import { sourceOf } from '#local/member-access.ts';
import type { ProcessEvent } from '#local/supervisor.ts';
import {
  archiveCondition,
  type ArchiveHealth,
  archiveHealth,
} from '#control/topology/archive-status.ts';
import {
  archivePause,
  archiverOptions,
  archiveWaitMs,
  hasArchivedPast,
  isChainClosed,
  unarchivedShards,
} from '#control/topology/archiving.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { ArchiverProcess } from './archiver-process.ts';
import { recordLocationOf } from './location.ts';

/** The time for which an archiver that is starting or restarting may be silent. */
const SILENCE_MS = 20_000;

/** The health or the gaps of the archive have changed. */
export interface ArchiveEvent {
  readonly type: 'archive';
  readonly message: string;
}

export class Archiving {
  readonly #files: ClusterFiles;
  readonly #onEvent: (event: ArchiveEvent | ProcessEvent) => void;
  /** Null while archiving is off. */
  #settings: PointInTimeRecovery | null = null;
  #process: ArchiverProcess | null = null;
  #isStopped = false;
  #status: ArchiverStatus | null = null;
  /** The latest response, or the start of the archiver. */
  #lastSeen: { readonly status: ArchiverStatus | null; readonly atMs: number } = {
    status: null,
    atMs: 0,
  };
  /** Identifies the last reported health. */
  #reported = '';
  readonly #reportedGaps = new Set<string>();
  /** The time at which each wait for the archive began, by the name of the waiting step. */
  readonly #waits = new Map<string, number>();
  /** The time since which each new shard has waited for the archiver. */
  #newShards = new Map<string, number>();

  constructor(files: ClusterFiles, onEvent: (event: ArchiveEvent | ProcessEvent) => void) {
    this.#files = files;
    this.#onEvent = onEvent;
  }

  /** Null if the archiver did not respond in the latest reconcile. */
  get status(): ArchiverStatus | null {
    return this.#status;
  }

  /** Null while no archiver is running. */
  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  /** Starts, reconfigures or stops the archiver, and polls it. The cluster's initial shards must all be formed. */
  async reconcile(
    definition: ClusterDefinition,
    follow: FollowStatus | undefined,
    restoredFrom = '',
  ): Promise<void> {
    const { spec, archiveLocation } = definition;
    const settings = archiveSettings(spec);
    const options = settings && archiverOptions(spec, settings, follow);
    const followed = definition.source?.kind === 'archive' ? definition.source.location : null;
    const peer = recordLocationOf(followed, archiveLocation);
    const running = [this.#process?.location, this.#process?.peer];
    if (!isDeepStrictEqual(running, [archiveLocation, peer])) await this.#stopProcess();
    if (this.#isStopped) return;
    this.#settings = settings;
    const source = archiveLocation && sourceOf(this.#files, definition);
    if (options !== null && archiveLocation !== null && source !== null) {
      this.#process ??= new ArchiverProcess(this.#files, archiveLocation, peer, (event) =>
        this.#onProcessEvent(event),
      );
      this.#process.run({ ...options, cluster: source.cluster, restoredFrom });
      this.#status = await this.#process.status();
      if (this.#status !== null) this.#lastSeen = { status: this.#status, atMs: performance.now() };
    }
    if (!this.#isStopped) this.#report();
  }

  /** Stops the archiver permanently. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#stopProcess();
  }

  /** Returns null while archiving is off. */
  health(previous?: MemoryClusterStatus): ArchiveHealth | null {
    if (this.#settings === null) return null;
    const { status, atMs } = this.#lastSeen;
    const unhealthy = (...why: Parameters<typeof archiveCondition>): ArchiveHealth => ({
      status: previous?.pointInTimeRecovery,
      condition: archiveCondition(...why),
    });
    if (this.#process === null) {
      return unhealthy(
        'ArchiverUnavailable',
        'the archiver cannot start: check the Secrets of spec.backups',
      );
    }
    if (performance.now() - atMs > SILENCE_MS) {
      return unhealthy(
        'ArchiverUnavailable',
        `the archiver does not respond: see ${this.#files.archiver.log}`,
      );
    }
    if (status === null) return unhealthy('ArchiveStarting', 'the archiver is starting');
    return archiveHealth(status, this.#settings, previous, new Date().toISOString());
  }

  /** Returns why slots must not migrate now, or '' if they may. */
  migrationPause(shards: readonly ShardView[]): string {
    if (this.#settings === null) return '';
    const nowMs = Date.now();
    const waiting = unarchivedShards(this.#status, shards);
    this.#newShards = new Map(waiting.map((name) => [name, this.#newShards.get(name) ?? nowMs]));
    return archivePause(
      this.#status,
      shards,
      (name) => nowMs - (this.#newShards.get(name) ?? nowMs),
    );
  }

  /** Returns true if the members of a retired shard must keep running for the archiver. */
  delaysRemoval(shard: string): boolean {
    return this.#settings !== null && !isChainClosed(this.#status, shard);
  }

  /** Returns true until the archive has all writes that preceded the first call. */
  delaysDeletion(): boolean {
    return this.#delays('the deletion', (sinceMs) => hasArchivedPast(this.#status, sinceMs));
  }

  /** Limits a wait, and reports if it runs out. */
  #delays(step: string, isArchived: (sinceMs: number) => boolean): boolean {
    const sinceMs = this.#waits.get(step) ?? Date.now();
    this.#waits.set(step, sinceMs);
    if (this.#settings === null || isArchived(sinceMs)) return false;
    if (Date.now() - sinceMs < archiveWaitMs(this.#settings)) return true;
    this.#emit(`${step} continues although the last writes are not archived`);
    return false;
  }

  async #stopProcess(): Promise<void> {
    await (this.#isStopped ? this.#process?.stop() : this.#process?.stopAlone());
    this.#process = null;
    this.#status = null;
    this.#lastSeen = { status: null, atMs: performance.now() };
  }

  #onProcessEvent(event: ProcessEvent): void {
    this.#onEvent(event);
    if (event.type === 'exited' && event.restartInMs === null && event.code !== 0) {
      this.#emit(
        'the archiver stopped before it had stored the last writes; it continues at its next start',
      );
    }
  }

  /** Messages contain changing numbers and names, so only a new reason or error code is reported. */
  #report(): void {
    const health = this.health();
    for (const { from, to, shard, reason } of health?.status?.gaps ?? []) {
      if (to === undefined || this.#reportedGaps.has(to)) continue;
      this.#reportedGaps.add(to);
      this.#emit(`${from} to ${to} is not restorable (shard ${shard}: ${reason})`);
    }
    const state =
      health === null ? '' : `${health.condition.reason} ${this.#lastSeen.status?.error?.code}`;
    if (state !== this.#reported) this.#emit(describeHealth(health));
    this.#reported = state;
  }

  #emit(message: string): void {
    this.#onEvent({ type: 'archive', message: `point-in-time recovery: ${message}` });
  }
}

function describeHealth(health: ArchiveHealth | null): string {
  if (health === null) return 'switched off; the archive is kept';
  const { reason, message } = health.condition;
  return reason === 'Archiving'
    ? `restorable from ${health.status?.earliestTime}`
    : `${message} [${reason}]`;
}
