/** Defines the archiver's own errors. */
import type { ChainStart } from '#backup/timeline/chain.ts';

export type ArchiverErrorCode =
  /** No member of a shard serves the next entries. */
  | 'FeedUnavailable'
  /** The members run a version without the change feed. */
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
  return new ArchiverError('FeedUnavailable', message);
}
