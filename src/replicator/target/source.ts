/** Declares what the replicator needs from a database that it follows. */
import type { Logger } from 'pino';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import type { CutoverResult, Finding, Problem } from '#protocol/replicator/status.ts';
import type { InitialCopy } from './seeding.ts';
import type { Target } from './target.ts';

export interface SourceContext {
  readonly log: Logger;
  /** Returns the current configuration. If its source, epoch or slots change, a new Source replaces this one. */
  config(): ReplicatorConfig;
  /** Reports the download of the initial copy. */
  onProgress(doneBytes: number, totalBytes: number): void;
}

/** `if-idle`: only after a check without the fence has passed. */
export type FenceMode = 'never' | 'if-idle' | 'always';

/** Makes writes to the source fail during a cutover. */
export interface SourceFence {
  /** The commands that make the source writable again; '' if it is not fenced. */
  readonly undo: string;
  /** Returns true if a request with this token may set or remove the fence. */
  accepts(token: string): Promise<boolean>;
  remove(): Promise<void>;
}

/**
 * A method that rejects with `StopFollowing` ends following. After any other error, the replicator aborts the signal
 * and calls the method again with a new Target. A restarted replicator may begin with any method.
 */
export interface Source {
  /** A fault that the source is retrying itself. */
  readonly error?: Problem | null;
  /** Warnings that arise while following. They replace the findings of the preflight check with the same code. */
  readonly warnings?: readonly Finding[];
  /** True while a demoted cluster waits for the promotion of its standby. */
  readonly isDemoted?: boolean;
  readonly isConnecting?: boolean;
  readonly fence?: SourceFence;
  check(signal: AbortSignal): Promise<readonly Finding[]>;
  seed(signal: AbortSignal): Promise<InitialCopy>;
  /** Precedes `follow` in the stage `demote`, even if the demotion is already complete. */
  demote?(target: Target, signal: AbortSignal): Promise<void>;
  /** Writes all streams from `target.positions()` until the signal is aborted. */
  follow(target: Target, signal: AbortSignal): Promise<void>;
  /** Called while `follow` runs. A result that takes more than `CUTOVER_TIMEOUT_MS` is discarded. */
  cutover(target: Target, fenceMode?: FenceMode): Promise<CutoverResult>;
  /** Replaces `cutover` for a forced promotion, even after `close`. The target is null until the first attempt. */
  force?(target: Target | null, request: string): Promise<CutoverResult>;
  close(): Promise<void> | void;
}

export type SourceFactory = (context: SourceContext) => Source;
