/**
 * What the clients beside the workload have in common: they keep its quiet times, draw from randomness of their own, so
 * that they change nothing about the rest, and try elsewhere when nobody answers.
 */
import { Prng } from '#base/prng.ts';
import { rule } from '#node/raft/testing/rules.ts';
import { type Reply, ReplyError, type SimConnection } from './client.ts';
import type { SimShard } from '../parts/shard.ts';
import { PATIENCE_MS, type Workload } from './workload.ts';

/** One that is sent, until its answer has come or nobody waits for it any more. */
export interface Request {
  readonly isOver: () => boolean;
  /** It is over; `kept` is the connection when it can be used again. */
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

  /** Runs `step` within `mostMs`, once there is no quiet. */
  protected later(mostMs: number, step: () => void): void {
    const { world } = this.shard;
    world.after((this.random.below(1000) / 1000) * mostMs, () => {
      if (!this.running) return;
      if (world.nowMs < this.#workload.quietUntilMs) this.later(20, step);
      else step();
    });
  }

  /** Begins a request. When it is over, be it that the connection ends or patience, `next` runs within `mostMs`. */
  protected request(
    connection: SimConnection,
    mostMs: number,
    next: (kept: SimConnection | null) => void,
  ): Request {
    let over = false;
    const end = (kept: SimConnection | null): void => {
      if (over) return;
      over = true;
      this.later(mostMs, () => next(kept));
    };
    connection.onClosed = () => end(null);
    this.shard.world.after(PATIENCE_MS, () => {
      if (over) return;
      end(null);
      connection.leave();
    });
    return { isOver: () => over, end };
  }

  /** What the primary of a mended shard answers with a list: to the last of `commands`. */
  protected askPrimary(
    mostMs: number,
    ...commands: readonly (readonly string[])[]
  ): readonly Reply[] {
    const { world } = this.shard;
    let answer: readonly Reply[] | null = null;
    const ask = (): void => {
      const place = this.shard.primary;
      if (place === undefined) {
        world.after(20, ask);
        return;
      }
      const connection = this.shard.connect(place);
      connection.onReply = (reply) => {
        if (Array.isArray(reply)) answer = reply;
        else if (reply instanceof ReplyError) world.after(20, ask);
      };
      connection.commands(commands);
    };
    ask();
    const done = world.runWhile(() => answer !== null, mostMs);
    rule(done, 'a mended shard answers', () => commands);
    return answer ?? [];
  }
}
