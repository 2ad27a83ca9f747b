/**
 * The unit that runs: one command with all that it runs, or one asking of a command that blocked. The host leaves the
 * open batch open from its begin to its end, so that its effects are applied whole (W4).
 *
 * This alone knows what the unit has read and changed; so it alone decides what a reply waits for, and what others
 * learn by the unit (rules W1, W2 and W10).
 *
 * Within a unit that has its reply others may begin, for those whom it woke: each has a reply of its own.
 */
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import type { ShardState, UnitBoundaries } from './host.ts';
import type { Pushes } from './push/pushes.ts';
import type { Session } from './session.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from './connection/pending-replies.ts';

export interface UnitHost
  extends Pick<ShardState, 'keyspace' | 'newestBatch' | 'waitsForCommit'>,
    Pick<UnitBoundaries, 'beginUnit' | 'reloadKeyspace'> {
  readonly pushes: Pushes;
}

export class Unit {
  /** It reads everything: its reply waits for the newest batch. */
  readsWhole = false;
  readonly #host: UnitHost;
  readonly #keyspace: Keyspace;
  /** Length of the recorded effects when it began. */
  #effectsBefore = 0;

  constructor(host: UnitHost) {
    this.#host = host;
    this.#keyspace = host.keyspace;
  }

  /** For a command that touches the keyspace; others need none. */
  begin(entry: CommandEntry): void {
    this.readsWhole = entry.readsWhole;
    this.#effectsBefore = this.#keyspace.effects.length;
    this.#host.beginUnit();
  }

  /**
   * The command has run or was asked; its reply, unless it blocks, stands in the output from `from` on. Returns what
   * the reply waits for.
   */
  finishReply(session: Session, entry: CommandEntry, from: number): number {
    const { output } = session;
    const awaited = entry.touchesKeyspace
      ? this.#awaitedBatch(session)
      : this.#ownWrites(session, entry);
    if (this.#host.pushes.undecided) this.#decidePushes(session, awaited);
    if (output.writer.overflowed) session.overflow(from, awaited, this.#hasWritten(entry));
    else if (session.blockedCommand === null) output.finish(from, awaited);
    return awaited;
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

  /** What others learn by the unit's pushes waits like its reply, and for what its connection wrote before (W10). */
  #decidePushes({ lastWrite }: Session, awaited: number): void {
    const { pushes, waitsForCommit } = this.#host;
    if (waitsForCommit) pushes.decide(Math.max(awaited, lastWrite > 0 ? lastWrite : awaited));
    else pushes.decide(awaited);
  }

  /** The newest batch that what the unit has read or changed depends on. */
  #awaitedBatch(session: Session): number {
    const host = this.#host;
    const keyspace = this.#keyspace;
    if (keyspace.effects.length !== this.#effectsBefore) session.lastWrite = keyspace.openBatch;
    return host.waitsForCommit ? this.seenBatch : WAITS_FOR_LEASE;
  }

  /** The newest batch that it has read or made something of. */
  get seenBatch(): number {
    const { awaitedBatch } = this.#keyspace;
    if (!this.readsWhole) return awaitedBatch;
    const { newestBatch } = this.#host;
    return newestBatch > awaitedBatch ? newestBatch : awaitedBatch;
  }

  /** The same for a command that has not touched the keyspace. */
  #ownWrites({ lastWrite }: Session, { waitsForOwnWrites }: CommandEntry): number {
    if (!waitsForOwnWrites) return LEAVES_AT_ONCE;
    return this.#host.waitsForCommit ? lastWrite : WAITS_FOR_LEASE;
  }
}
