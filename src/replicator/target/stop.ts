/** Defines the error that ends following permanently. The replicator retries after any other error. */
import type { StopReason } from '#storage/following/state.ts';

export class StopFollowing extends Error {
  override readonly name = 'StopFollowing';
  readonly reason: StopReason;

  constructor(code: string, message: string, isInconsistent = false) {
    super(message);
    this.reason = { code, message, isInconsistent };
  }
}
