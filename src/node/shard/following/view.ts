/** Decodes the following state in a member's keyspace. On a primary, it includes uncommitted changes. */
import { modeOf, stateOf } from '#storage/following/records.ts';
import { type FollowingMode, NEVER_FOLLOWED } from '#storage/following/state.ts';
import { type Libraries, NO_LIBRARIES } from '#storage/keyspace/libraries.ts';

export class FollowingView {
  readonly #records: Libraries;
  #decoded = NO_LIBRARIES;
  #mode = NEVER_FOLLOWED;

  constructor(records: Libraries) {
    this.#records = records;
  }

  /** Every command reads this, so it is cached. */
  get mode(): FollowingMode {
    if (this.#decoded !== this.#records.all) this.#decode();
    return this.#mode;
  }

  get isStopped(): boolean {
    return this.mode.isFollowing && this.mode.stopReason !== null;
  }

  /** Returns the age of the oldest position; 0 if the shard does not follow. */
  lagMs(wallMs: number): number {
    if (!this.mode.isFollowing) return 0;
    return Object.values(stateOf(this.#records.all).positions)
      .filter(({ hasEnded }) => hasEnded !== true)
      .reduce((lag, { timeMs }) => Math.max(lag, Math.round(wallMs - timeMs)), 0);
  }

  #decode(): void {
    this.#decoded = this.#records.all;
    this.#mode = modeOf(this.#decoded);
  }
}
