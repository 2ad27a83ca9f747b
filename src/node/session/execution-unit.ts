/**
 * Tracks the current execution unit: one command with everything that it runs, or one retry of a blocked command. All
 * effects of a unit go into the same batch, so they are applied atomically (rule W4 in docs/internals/write-path.md).
 *
 * This class also decides which batch must be committed before the unit's reply and pushes are sent: the newest batch
 * whose data the unit has read or changed (rules W1, W2 and W10). With `durability: async`, they wait only for the
 * lease.
 *
 * After a unit has written its reply, nested units may run for the blocked commands that its writes woke. Each has its
 * own reply.
 *
 * Time does not advance within a unit. The host reads the clock once per event-loop iteration, and again before a unit
 * if a client could notice the difference: after a slow command, and after TIME.
 */
import { MicrosecondClock, withinMillisecond } from '#base/microsecond-clock.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Savepoint } from '#storage/keyspace/effects/savepoint.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from './connection/pending-replies.ts';
import type { ShardState, UnitBoundaries } from './host.ts';
import type { Pushes } from './push/pushes.ts';
import type { Session } from './session.ts';

export interface UnitHost
  extends Pick<ShardState, 'clock' | 'keyspace' | 'newestBatch' | 'waitsForCommit'>,
    Pick<UnitBoundaries, 'beginUnit' | 'refreshTime' | 'reloadKeyspace'> {
  readonly pushes: Pushes;
}

export class ExecutionUnit {
  /** The unit reads the whole keyspace, so its reply waits for the newest batch. */
  readsWhole = false;
  /** The next unit must read the clock again. */
  timeIsOld = false;
  readonly #host: UnitHost;
  readonly #clock: MicrosecondClock;
  /** The result of TIME in this unit; null before its first call. */
  #timeMicros: number | null = null;
  readonly #keyspace: Keyspace;
  /** The length of the recorded effects when the unit began. */
  #effectsBefore = 0;
  /** The start of the unit, if its command has `needsSavepoint`. */
  readonly #savepoint: Savepoint;

  constructor(host: UnitHost) {
    this.#host = host;
    this.#keyspace = host.keyspace;
    this.#savepoint = host.keyspace.newSavepoint();
    this.#clock = new MicrosecondClock(host.clock);
  }

  /** Begins a unit. Only commands that touch the keyspace need one. */
  begin(entry: CommandEntry): void {
    this.readsWhole = entry.readsWhole;
    this.#timeMicros = null;
    if (this.timeIsOld) this.#host.refreshTime();
    this.timeIsOld = false;
    this.#host.beginUnit();
    const { captures, effects } = this.#keyspace;
    this.#effectsBefore = effects.length;
    if (captures.isInUse) captures.isInUnit = true;
    if (entry.needsSavepoint) this.#savepoint.set();
  }

  /** The result of TIME within this unit. Its millisecond is the one by which the unit's keys expire. */
  get timeMicros(): number {
    this.timeIsOld = true;
    return (this.#timeMicros ??= withinMillisecond(this.#clock.wallMicros(), this.#keyspace.nowMs));
  }

  /** The result of TIME outside a unit. */
  currentTimeMicros(): number {
    this.#host.refreshTime();
    return withinMillisecond(this.#clock.wallMicros(), this.#keyspace.nowMs);
  }

  /**
   * Completes the reply at offset `from` after a command has run or been retried; a blocked one has no reply yet.
   * Returns the batch that the reply waits for.
   */
  finishReply(session: Session, entry: CommandEntry, from: number): number {
    const { output } = session;
    if (entry.needsSavepoint) {
      if (output.writer.overflowed) this.rollBack();
      this.#savepoint.forget();
    }
    const { captures } = this.#keyspace;
    if (captures.isInUse && entry.touchesKeyspace) captures.flush(true);
    const awaited = entry.touchesKeyspace
      ? this.#awaitedBatch(session)
      : this.#ownWrites(session, entry);
    if (this.#host.pushes.undecided) this.#decidePushes(session, awaited);
    if (output.writer.overflowed) session.overflow(from, awaited, this.#hasWritten(entry));
    else if (session.blockedCommand === null) output.finish(from, awaited);
    return awaited;
  }

  /** Reverts a unit whose command has `needsSavepoint`, and drops its pushes. */
  rollBack(): void {
    if (this.#savepoint.canRollBack) this.#savepoint.rollBack();
    else this.discard();
    this.#host.pushes.cancel(0);
  }

  /** Drops the unit's effects and pushes. The host then reloads the keyspace, which still has the changes. */
  discard(): void {
    this.#keyspace.effects.length = this.#effectsBefore;
    this.#host.pushes.cancel(0);
    this.#host.reloadKeyspace();
  }

  #hasWritten({ touchesKeyspace }: CommandEntry): boolean {
    return touchesKeyspace && this.#keyspace.effects.length !== this.#effectsBefore;
  }

  /** The unit's pushes wait for the same batch as its reply, and for the earlier writes of its connection (W10). */
  #decidePushes({ lastWrite }: Session, awaited: number): void {
    const { pushes, waitsForCommit } = this.#host;
    if (waitsForCommit) pushes.decide(Math.max(awaited, lastWrite > 0 ? lastWrite : awaited));
    else pushes.decide(awaited);
  }

  /** Returns the batch that the unit's reply waits for, and records the session's last write. */
  #awaitedBatch(session: Session): number {
    const host = this.#host;
    const keyspace = this.#keyspace;
    if (keyspace.effects.length !== this.#effectsBefore) session.lastWrite = keyspace.openBatch;
    return host.waitsForCommit ? this.seenBatch : WAITS_FOR_LEASE;
  }

  /** The newest batch whose data the unit has read or written. */
  get seenBatch(): number {
    const { awaitedBatch } = this.#keyspace;
    if (!this.readsWhole) return awaitedBatch;
    const { newestBatch } = this.#host;
    return newestBatch > awaitedBatch ? newestBatch : awaitedBatch;
  }

  /** Returns the batch awaited by the reply of a command that did not touch the keyspace. */
  #ownWrites({ lastWrite }: Session, { waitsForOwnWrites }: CommandEntry): number {
    if (!waitsForOwnWrites) return LEAVES_AT_ONCE;
    return this.#host.waitsForCommit ? lastWrite : WAITS_FOR_LEASE;
  }
}
