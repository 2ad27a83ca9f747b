/**
 * Triggers a fault exactly when one shard sends a given migration frame to another. The final phase of a migration
 * takes only a few milliseconds, so random faults rarely hit it.
 */
import { decodeFrame, type MoveFrame } from '#node/migration/frames.ts';
import { PEER_FRAME_MOVE } from '#node/shard/ports.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';

/** The target's acknowledgment of data, and all frames of a migration's final phase. */
export const MOMENTS = ['taken', 'prepare', 'prepared', 'verdict', 'ended'] as const;

const PATIENCE_MS = 1500;

/** A member, and its shard. */
export interface Place {
  readonly shard: SimShard;
  readonly place: SimMember;
}

type Deed = (from: Place, to: Place) => void;

interface Armed {
  readonly moment: MoveFrame['type'];
  readonly untilMs: number;
  readonly deed: Deed;
}

export class MovingMoments {
  /** Called for every migration frame. */
  onFrame: (frame: MoveFrame) => void = () => {};
  readonly #cluster: SimCluster;
  #armed: Armed[] = [];

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.network.onSent = (from, to, type, bytes) => {
      const frame = type === PEER_FRAME_MOVE ? decodeFrame(bytes) : null;
      if (frame === null) return;
      this.onFrame(frame);
      this.#came(frame.type, from, to);
    };
  }

  /** Calls `deed` the next time that this frame type is sent, if that happens soon. */
  arm(moment: MoveFrame['type'], deed: Deed): void {
    this.#armed.push({ moment, untilMs: this.#cluster.world.nowMs + PATIENCE_MS, deed });
  }

  /** Drops all frames of this type until {@link disarm} is called. */
  lose(moment: MoveFrame['type']): void {
    this.#cluster.network.loses = (type, bytes) =>
      type === PEER_FRAME_MOVE && decodeFrame(bytes)?.type === moment;
  }

  disarm(): void {
    this.#cluster.network.loses = null;
    this.#armed = [];
  }

  #came(moment: MoveFrame['type'], from: string, to: string): void {
    const { world } = this.#cluster;
    const at = this.#armed.findIndex(
      (armed) => armed.moment === moment && armed.untilMs >= world.nowMs,
    );
    if (at < 0) return;
    const [{ deed }] = this.#armed.splice(at, 1);
    const [sender, receiver] = [this.#find(from), this.#find(to)];
    if (sender === null || receiver === null) return;
    // Defer the action, because the member is still running.
    world.after(0, () => deed(sender, receiver));
  }

  #find(id: string): Place | null {
    for (const shard of this.#cluster.shards) {
      const place = shard.members.find((member) => member.id === id);
      if (place !== undefined) return { shard, place };
    }
    return null;
  }
}
