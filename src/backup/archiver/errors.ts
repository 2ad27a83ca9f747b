/** Defines the archiver's own errors, and tracks the current error of each activity for the status. */
import type { Logger } from 'pino';
import type { ArchiverStatus } from '#backup/catalog/archiver.ts';
import type { ChainStart } from '#backup/timeline/chain.ts';

export type ArchiverErrorCode =
  | 'InvalidConfig'
  /** No member of a shard serves the next entries. */
  | 'FeedUnavailable'
  /** The members run a version without the change feed. */
  | 'UpgradeRequired'
  /** A snapshot is not part of the archived history of its shard. */
  | 'BaseNotInChain';

export class ArchiverError extends Error {
  override readonly name = 'ArchiverError';
  readonly code: ArchiverErrorCode;

  constructor(code: ArchiverErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export type EndReason = Exclude<ChainStart['reason'], 'New'>;

const END_REASONS: Readonly<Partial<Record<string, EndReason>>> = {
  compacted: 'Compacted',
  diverged: 'Diverged',
  'new-generation': 'Recovered',
};

/** The feed cannot continue the chain. */
export class ChainEnd extends Error {
  override readonly name = 'ChainEnd';
  readonly reason: EndReason;

  constructor(reason: EndReason, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Converts a failure of the change feed. */
export function feedError({
  kind,
  message,
}: {
  readonly kind: string;
  readonly message: string;
}): Error {
  const reason = END_REASONS[kind];
  if (reason !== undefined) return new ChainEnd(reason, message);
  return new ArchiverError(kind === 'too-old' ? 'UpgradeRequired' : 'FeedUnavailable', message);
}

/** Holds the error of an activity that is retried. It logs only changes, so that an outage does not flood the log. */
export class LastError {
  value: ArchiverStatus['error'] = null;
  readonly #log: Logger;
  readonly #activity: string;

  constructor(log: Logger, activity: string) {
    this.#log = log;
    this.#activity = activity;
  }

  set(thrown: unknown): void {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    const code = 'code' in error ? String(error.code) : 'Failed';
    if (code !== this.value?.code)
      this.#log.warn({ code, error: error.message }, `${this.#activity} failed`);
    this.value = { code, message: error.message };
  }

  clear(): void {
    if (this.value !== null) this.#log.info(`${this.#activity} works again`);
    this.value = null;
  }
}
