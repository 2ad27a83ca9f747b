/** Clients whose commands are on slots that move: they wait until it is decided who serves them. */
import { slotOfKey } from '#base/slot.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { Moves } from '#node/migration/migrations.ts';
import type { Session } from '#node/session/session.ts';
import type { ClientsState } from '#node/shard/clients/clients-state.ts';
import type { Routes } from './routes.ts';

type WaitersHost = Pick<ClientsState, 'blocked' | 'owns' | 'publisher' | 'resumeLater'>;

export class MoveWaiters {
  readonly #host: WaitersHost;
  readonly #moves: Moves;
  readonly #routes: Routes;
  #waiting = new Set<Session>();

  constructor(host: WaitersHost, moves: Moves, routes: Routes) {
    this.#host = host;
    this.#moves = moves;
    this.#routes = routes;
  }

  /** Does the command have to wait? Then the session does. */
  holds(session: Session, entry: CommandEntry, slot: number, changes: boolean): boolean {
    // keys name the slot of a transaction, in which there may be a FLUSHALL all the same
    const isForAll = entry.isExec && session.transaction.writesAll;
    if (!this.#moves.parks(slot, changes) && !(isForAll && this.#moves.parks(-1, true))) {
      return false;
    }
    this.#waiting.add(session);
    return true;
  }

  forget(session: Session): void {
    this.#waiting.delete(session);
  }

  /** Commands may run, or be sent on. */
  letGo(): void {
    if (this.#waiting.size === 0) return;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const session of waiting) this.#host.resumeLater(session);
  }

  /** The slots [first, last] are another shard's: who is blocked on their keys is sent there. */
  sendOn(first: number, last: number): void {
    this.#host.blocked.sendOn((slot, { connection }) =>
      slot >= first && slot <= last ? this.#routes.toOwner(slot, connection.listener) : null,
    );
  }

  /** The shard owns other slots than before: who is subscribed to channels of those that left is told. */
  slotsLeft(): void {
    const { publisher } = this.#host;
    publisher.slotsLeft((channel) => !this.#host.owns(slotOfKey(channel, 0, channel.length)));
  }
}
