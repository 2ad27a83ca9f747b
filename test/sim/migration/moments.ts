/**
 * Triggers a fault exactly when one shard sends a given migration frame to another. The final phase of a migration
 * takes only a few milliseconds, so random faults rarely hit it.
 */
import { decodeFrame, type MigrationFrame } from '#node/migration/frames.ts';
import { PEER_FRAME_MIGRATION } from '#node/shard/ports.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';

/** The target's acknowledgment of data, and all frames of a migration's final phase. */
export const MOMENTS = ['taken', 'prepare', 'prepared', 'decision', 'ended'] as const;

const ARMED_MS = 1500;

/** A member, and its shard. */
export interface ShardMember {
  readonly shard: SimShard;
  readonly node: SimMember;
}

type Action = (from: ShardMember, to: ShardMember) => void;

interface Armed {
  readonly moment: MigrationFrame['type'];
  readonly untilMs: number;
  readonly action: Action;
}

export class MigrationTriggers {
  /** Called for every migration frame. */
  onFrame: (frame: MigrationFrame) => void = () => {};
  readonly #cluster: SimCluster;
  #armed: Armed[] = [];

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.network.onSent = (from, to, type, bytes) => {
      const frame = type === PEER_FRAME_MIGRATION ? decodeFrame(bytes) : null;
      if (frame === null) return;
      this.onFrame(frame);
      this.#fire(frame.type, from, to);
    };
  }

  /** Calls `action` the next time that this frame type is sent, if that happens soon. */
  arm(moment: MigrationFrame['type'], action: Action): void {
    this.#armed.push({ moment, untilMs: this.#cluster.world.nowMs + ARMED_MS, action });
  }

  /** Drops all frames of this type until {@link disarm} is called. */
  lose(moment: MigrationFrame['type']): void {
    this.#cluster.network.loses = (type, bytes) =>
      type === PEER_FRAME_MIGRATION && decodeFrame(bytes)?.type === moment;
  }

  disarm(): void {
    this.#cluster.network.loses = null;
    this.#armed = [];
  }

  #fire(moment: MigrationFrame['type'], from: string, to: string): void {
    const { world } = this.#cluster;
    const at = this.#armed.findIndex(
      (armed) => armed.moment === moment && armed.untilMs >= world.nowMs,
    );
    if (at < 0) return;
    const [{ action }] = this.#armed.splice(at, 1);
    const [sender, receiver] = [this.#find(from), this.#find(to)];
    if (sender === null || receiver === null) return;
    // Defer the action, because the member is still running.
    world.after(0, () => action(sender, receiver));
  }

  #find(id: string): ShardMember | null {
    for (const shard of this.#cluster.shards) {
      const node = shard.members.find((member) => member.id === id);
      if (node !== undefined) return { shard, node };
    }
    return null;
  }
}
