/** Applies the items of a unit completely or not at all, within the running execution unit. */
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { ITEM_COMMANDS, ITEM_EFFECTS, malformedUnit } from '#storage/following/unit.ts';
import type { Savepoint } from '#storage/keyspace/effects/savepoint.ts';
import type { FollowingHost } from '#node/shard/clients/serving-view.ts';
import { ReplicatedCommands } from './commands.ts';
import { replicateEffects } from './effects.ts';

export class ItemApplier {
  readonly #host: FollowingHost;
  readonly #savepoint: Savepoint;
  #commands: ReplicatedCommands | null = null;

  constructor(host: FollowingHost) {
    this.#host = host;
    this.#savepoint = host.keyspace.newSavepoint();
  }

  /** If an item does not fit, undoes all of them and throws a FollowingRefusal. */
  apply(items: Uint8Array): void {
    const { keyspace } = this.#host;
    const rollBack = this.#setSavepoint();
    keyspace.keepsExpired = false;
    keyspace.isReplicating = true;
    try {
      const reader = new ByteReader(items);
      while (reader.left > 0) this.#applyItem(reader.uint8(), reader.uint8(), reader.block());
    } catch (cause) {
      const error = cause instanceof TruncatedError ? malformedUnit() : cause;
      if (error instanceof FollowingRefusal) rollBack();
      throw error;
    } finally {
      keyspace.isReplicating = false;
      this.#savepoint.forget();
    }
  }

  #applyItem(kind: number, database: number, bytes: Uint8Array): void {
    if (kind === ITEM_EFFECTS) {
      replicateEffects(this.#host, bytes);
    } else if (kind === ITEM_COMMANDS) {
      this.#commands ??= new ReplicatedCommands(this.#host);
      this.#commands.run(database, bytes);
    } else {
      throw malformedUnit();
    }
  }

  /** Returns the function that rolls back. It reloads the keyspace if the changes were too large to undo. */
  #setSavepoint(): () => void {
    const { keyspace, pushes, runner } = this.#host;
    const effectBytes = keyspace.effects.length;
    this.#savepoint.set();
    return () => {
      pushes.cancel(0);
      if (!this.#savepoint.canRollBack) {
        keyspace.effects.length = effectBytes;
        this.#host.reloadKeyspace();
        return;
      }
      this.#savepoint.rollBack();
      runner.waker.databasesSwapped();
    };
  }
}
