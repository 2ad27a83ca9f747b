/** Holds the sessions whose commands use migrating slots until it is decided which shard serves those slots. */
import { slotOfKey } from '#base/slot.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Migrations } from '#node/migration/migrations.ts';
import type { Session } from '#node/session/session.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import type { Routes } from './routes.ts';

type WaitersHost = Pick<ServingView, 'blocked' | 'owns' | 'publisher' | 'waits'>;

export class MigrationWaiters {
  readonly #host: WaitersHost;
  readonly #migrations: Migrations;
  readonly #routes: Routes;

  constructor(host: WaitersHost, migrations: Migrations, routes: Routes) {
    this.#host = host;
    this.#migrations = migrations;
    this.#routes = routes;
  }

  /** Returns true, and registers the session, if the command must wait. */
  holds(session: Session, entry: CommandEntry, slot: number, changes: boolean): boolean {
    // A transaction is routed by the slot of its keys, but it may also contain FLUSHALL.
    const isForAll = entry.isExec && session.transaction.writesAll;
    if (!this.#migrations.parks(slot, changes) && !(isForAll && this.#migrations.parks(-1, true))) {
      return false;
    }
    this.#host.waits.add(session, 'migration');
    return true;
  }

  /** Redirects the commands blocked on keys in slots [first, last], which another shard now owns. */
  redirectBlocked(first: number, last: number): void {
    this.#host.blocked.redirect((slot, { connection }) =>
      slot >= first && slot <= last ? this.#routes.toOwner(slot, connection.listener) : null,
    );
  }

  /** Unsubscribes clients from the shard channels of slots that this shard no longer owns. */
  slotsLeft(): void {
    const { publisher } = this.#host;
    publisher.slotsLeft((channel) => !this.#host.owns(slotOfKey(channel, 0, channel.length)));
  }
}
