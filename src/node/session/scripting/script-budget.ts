/**
 * Limits the time and memory that scripts may use before the member terminates them.
 *
 * Time: a script blocks the command thread and therefore its ticks. The heartbeat thread keeps sending heartbeats for
 * only `max-stall-ms` after the last tick; after that, a primary is replaced. Most scripts are paused every 25 ms, so
 * ticks continue. A script that cannot be paused is terminated after `scriptStallMs`, which is half of `max-stall-ms`.
 * If scripts together have used a twentieth of `scriptStallMs` since the last tick, commands that touch the keyspace
 * wait for the next tick.
 *
 * Memory: a script's effects and messages stay in memory at least until it ends, even if it only overwrites or deletes
 * keys. `writeBytes` and the unused memory limit their size, and `overshootBytes` limits how far the script may exceed
 * `maxmemory`, even with the flag `allow-oom`.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { ShardState } from '#node/session/host.ts';

type BudgetHost = Pick<ShardState, 'clock' | 'keyspace' | 'limits' | 'node'>;

/** A script runs this long before it is paused. */
const SLICE_MS = 25;
/** When scripts have used this share of `scriptStallMs` since the last tick, other commands wait for the next tick. */
const YIELD_SHARE = 1 / 20;
/** Memory that a write holds outside the batch until its commit, mostly for the hazard of its key. */
const COMMAND_BYTES = 64;
/** The same for FLUSHALL and FLUSHDB, which replace the index. */
const FLUSH_BYTES = 512 * 1024;

export class ScriptBudget {
  /** Scripts have held the thread for so long that no other may start before the next tick. */
  awaitsTick = false;
  /** A script has been terminated for exceeding the time limit since the last tick. */
  timeIsUp = false;
  /** Monotonic time of the script's first check; 0 before it. Most scripts end without reading the clock. */
  startedMs = 0;
  readonly #host: BudgetHost;
  /** Monotonic time of the first check of any script since the last tick; 0 before it. */
  #heldSinceMs = 0;
  #sliceEndsMs = 0;
  /** Monotonic time of the first request to pause in this slice; 0 before it. */
  #pauseAskedMs = 0;
  #heldBytesAtStart = 0;
  #effectBytesAtStart = 0;
  /** Memory of the script's pushes and hazards. */
  #extraBytes = 0;

  constructor(host: BudgetHost) {
    this.#host = host;
  }

  ticked(): void {
    this.awaitsTick = false;
    this.timeIsUp = false;
    this.#heldSinceMs = 0;
  }

  /** A script starts. */
  start(): void {
    this.startedMs = 0;
    this.#pauseAskedMs = 0;
    this.#heldBytesAtStart = this.#host.keyspace.heldBytes;
    this.#effectBytesAtStart = this.#host.keyspace.effects.length;
    this.#extraBytes = 0;
  }

  get hasWritten(): boolean {
    return this.#host.keyspace.effects.length > this.#effectBytesAtStart;
  }

  /** A paused script continues. */
  resume(): void {
    this.#sliceEndsMs = this.#host.clock.monotonicMs() + SLICE_MS;
    this.#pauseAskedMs = 0;
  }

  /** Returns false once scripts, compilations and library loads together have held the thread for too long. */
  allowsMore(nowMs: number): boolean {
    const { scriptStallMs } = this.#host.limits;
    if (this.#heldSinceMs === 0) this.#heldSinceMs = nowMs;
    const heldMs = nowMs - this.#heldSinceMs;
    if (heldMs >= scriptStallMs * YIELD_SHARE) this.awaitsTick = true;
    return heldMs < scriptStallMs;
  }

  /** Returns 'kill' if the running script has held the thread for too long. */
  checkTime(nowMs: number, mayPause: boolean): 'go-on' | 'kill' | 'pause' {
    const allowsMore = this.allowsMore(nowMs);
    if (this.startedMs === 0) {
      this.startedMs = nowMs;
      this.#sliceEndsMs = nowMs + SLICE_MS;
    }
    if (mayPause) {
      if (nowMs < this.#sliceEndsMs) return 'go-on';
      // Counting from the request means that one slow command does not end a script that then pauses.
      if (this.#pauseAskedMs === 0) this.#pauseAskedMs = nowMs;
      if (nowMs - this.#pauseAskedMs < this.#host.limits.scriptStallMs) return 'pause';
    } else if (allowsMore) {
      return 'go-on';
    }
    this.timeIsUp = true;
    return 'kill';
  }

  /** Call after each command that wrote or pushed. Returns false if the script now holds too much memory. */
  checkMemory(entry: CommandEntry, pushedBytes: number): boolean {
    const { keyspace, node } = this.#host;
    const isFlush = entry.isWrite && !entry.hasKeys;
    // A message is copied several times on its way into a push.
    this.#extraBytes += 4 * pushedBytes + (isFlush ? FLUSH_BYTES : COMMAND_BYTES);
    // The buffers of the batch grow by doubling.
    const bytes = 2 * keyspace.openBatchBytes + this.#extraBytes;
    return node.memory.fitsScript(bytes, this.#heldBytesAtStart);
  }
}
