/**
 * The base class of the simulated clients that run beside the main workload. They pause when the workload does, and try
 * another member after a timeout. They have their own random generator, so that they do not consume the run's random
 * numbers.
 */
import { Prng } from '#base/prng.ts';
import { rule } from '#node/raft/testing/rules.ts';
import type { SimShard } from '../parts/shard.ts';
import { type Reply, ReplyError, type SimConnection } from './client.ts';
import { REPLY_TIMEOUT_MS, type Workload } from './workload.ts';

/** A request in flight. It ends when its reply arrives or the client stops waiting. */
export interface Request {
  readonly isOver: () => boolean;
  /** Ends the request. `kept` is the connection if it can be reused. */
  readonly end: (kept: SimConnection | null) => void;
}

export abstract class SideClients {
  running = true;
  protected readonly shard: SimShard;
  protected readonly random: Prng;
  readonly #workload: Workload;

  constructor(shard: SimShard, workload: Workload, seed: number) {
    this.shard = shard;
    this.#workload = workload;
    this.random = new Prng(seed);
  }

  /** Runs `step` after a random delay of up to `maxMs`, or later if the workload is paused. */
  protected later(maxMs: number, step: () => void): void {
    const { world } = this.shard;
    world.after((this.random.below(1000) / 1000) * maxMs, () => {
      if (!this.running) return;
      if (world.nowMs < this.#workload.quietUntilMs) this.later(20, step);
      else step();
    });
  }

  /** Starts a request. When it ends, including by disconnection or timeout, `next` runs within `maxMs`. */
  protected request(
    connection: SimConnection,
    maxMs: number,
    next: (kept: SimConnection | null) => void,
  ): Request {
    let over = false;
    const end = (kept: SimConnection | null): void => {
      if (over) return;
      over = true;
      this.later(maxMs, () => next(kept));
    };
    connection.onClosed = () => end(null);
    this.shard.world.after(REPLY_TIMEOUT_MS, () => {
      if (over) return;
      end(null);
      connection.leave();
    });
    return { isOver: () => over, end };
  }

  /** Sends `commands` to the primary after all faults are healed, and returns the array reply of the last command. */
  protected askPrimary(
    maxMs: number,
    ...commands: readonly (readonly string[])[]
  ): readonly Reply[] {
    const { world } = this.shard;
    let answer: readonly Reply[] | null = null;
    const ask = (): void => {
      const node = this.shard.primary;
      if (node === undefined) {
        world.after(20, ask);
        return;
      }
      const connection = this.shard.connect(node);
      connection.onReply = (reply) => {
        if (Array.isArray(reply)) answer = reply;
        else if (reply instanceof ReplyError) world.after(20, ask);
      };
      connection.commands(commands);
    };
    ask();
    const done = world.runUntilDone(() => answer !== null, maxMs);
    rule(done, 'a repaired shard replies', () => commands);
    return answer ?? [];
  }
}
