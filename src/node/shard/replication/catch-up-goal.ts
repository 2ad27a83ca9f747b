/**
 * Decides whether a follower that has just started has reached its leader's commit index. A heartbeat names only
 * entries that the follower has. If the follower lacks any, the leader answers its reply with an append or a snapshot.
 */
import type { Message } from '#node/raft/message.ts';

export class CatchUpGoal {
  readonly #waitMs: number;
  /** Null while the leader has sent only heartbeats. */
  #index: number | null = null;
  #firstContactMs = Infinity;

  /** @param waitMs the follower lacks nothing if it has received only heartbeats for this long. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** Call it for each message from the leader. */
  observe(message: Message, nowMs: number): void {
    this.#firstContactMs = Math.min(this.#firstContactMs, nowMs);
    if (message.type === 'append') this.#index = message.commit;
    if (message.type === 'offer') this.#index = message.meta.index;
  }

  isReached(commitIndex: number, nowMs: number): boolean {
    if (this.#index === null) return nowMs >= this.#firstContactMs + this.#waitMs;
    return commitIndex >= this.#index;
  }
}
