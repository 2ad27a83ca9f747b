/** Defines the error for change feed data that this program cannot read. */

export type FeedErrorCode = 'FEED_DAMAGED' | 'FEED_UNKNOWN_FORMAT';

export class FeedError extends Error {
  override readonly name = 'FeedError';
  readonly code: FeedErrorCode;

  constructor(code: FeedErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
