/**
 * Simulates the heartbeat threads of a shard. Each is a separate actor with its own links, and keeps running while its
 * command thread is paused. Both sides of the shared state are production code. Threads interleave here only between
 * whole events; `src/node/net/heartbeat/interleaving.test.ts` tests the interleavings within an event.
 */
import type { Clock } from '#base/clock.ts';
import { CELL_BYTES, SharedWords } from '#node/net/heartbeat/cell.ts';
import { CommandSide } from '#node/net/heartbeat/command-side.ts';
import { HeartbeatSide, type HeartbeatTiming } from '#node/net/heartbeat/heartbeat-side.ts';
import { decodeBeat, encodeBeat, FRAME_ACK, FRAME_HEARTBEAT } from '#node/net/heartbeat/message.ts';
import { SimNetwork } from './network.ts';
import type { World } from './world.ts';

/** The state of one process's heartbeat thread. It is discarded when the process exits. */
interface Actor {
  readonly clock: Clock;
  readonly command: CommandSide;
  readonly side: HeartbeatSide;
}

export class SimHeartbeatThreads {
  /** The heartbeat links. They have their own faults, in addition to those of the underlying network. */
  readonly network: SimNetwork;
  readonly timing: HeartbeatTiming;
  readonly #world: World;
  readonly #actors = new Map<string, Actor>();
  /** The true time until which each process is frozen. */
  readonly #frozenUntilMs = new Map<string, number>();
  /** The time that each member's command thread has waited for a CPU. */
  readonly #waitedMs = new Map<string, number>();

  /** Creates the heartbeat threads for a shard with these options, or returns null if its members have none. */
  static of(
    world: World,
    under: SimNetwork,
    options: { electionTimeoutMs?: number; maxStallMs?: number; threadHeartbeats?: number },
  ): SimHeartbeatThreads | null {
    const { electionTimeoutMs = 200, maxStallMs, threadHeartbeats = 8 } = options;
    if (maxStallMs === undefined) return null;
    const heartbeatMs = electionTimeoutMs / threadHeartbeats;
    return new SimHeartbeatThreads(world, under, { electionTimeoutMs, heartbeatMs, maxStallMs });
  }

  /** @param under the network that the members' other links are on */
  constructor(world: World, under: SimNetwork, timing: HeartbeatTiming) {
    this.#world = world;
    this.timing = timing;
    this.network = new SimNetwork(world, under);
  }

  /** Starts the heartbeat thread of `id`, and returns the port that its member uses. */
  start(id: string, clock: Clock): { heartbeat: CommandSide } {
    const words = new SharedWords(new SharedArrayBuffer(CELL_BYTES));
    const command = new CommandSide(words);
    const waitedUs = (): number => 1000 * (this.#waitedMs.get(id) ?? 0);
    const side = new HeartbeatSide(words, this.timing, waitedUs);
    const actor: Actor = { clock, command, side };
    this.#actors.set(id, actor);
    this.network.attach(id, (from, type, bytes) => this.#take(id, actor, from, type, bytes));
    const beat = (): void => {
      if (this.#actors.get(id) !== actor) return;
      this.#world.after(this.timing.heartbeatMs, beat);
      if (!this.#frozen(id)) this.#beat(id, actor);
    };
    this.#world.after(this.#world.between(0, this.timing.heartbeatMs), beat);
    return { heartbeat: command };
  }

  /** Stops the heartbeat thread of `id`, whose process has exited. */
  stop(id: string): void {
    this.#actors.delete(id);
    this.#frozenUntilMs.delete(id);
    this.network.detach(id);
  }

  /** Freezes the whole process of `id`, including its heartbeat thread. Heartbeats that arrive meanwhile are lost. */
  freeze(id: string, durationMs: number): void {
    const untilMs = this.#world.nowMs + durationMs;
    this.#frozenUntilMs.set(id, Math.max(untilMs, this.#frozenUntilMs.get(id) ?? 0));
  }

  /** Makes the command thread of `id` accumulate CPU wait time for the next `durationMs`. */
  starve(id: string, durationMs: number): void {
    for (let ms = 1; ms <= durationMs; ms++) {
      this.#world.after(ms, () => this.#waitedMs.set(id, (this.#waitedMs.get(id) ?? 0) + 1));
    }
  }

  #frozen(id: string): boolean {
    return (this.#frozenUntilMs.get(id) ?? 0) > this.#world.nowMs;
  }

  #beat(id: string, { side, clock }: Actor): void {
    const next = side.beat(clock.monotonicMs());
    if (next === null) return;
    for (const other of this.#actors.keys()) {
      if (other === id) continue;
      this.network.send(id, other, FRAME_HEARTBEAT, encodeBeat(next));
    }
  }

  #take(id: string, actor: Actor, from: string, type: number, bytes: Uint8Array): void {
    const { side, clock, command } = actor;
    const beat = decodeBeat(bytes);
    const slot = command.slotOf(from);
    if (this.#frozen(id) || beat === null || slot < 0) return;
    if (type === FRAME_ACK) side.onAck(slot, beat);
    else if (side.onHeartbeat(beat, clock.monotonicMs())) {
      this.network.send(id, from, FRAME_ACK, bytes);
    }
  }
}
