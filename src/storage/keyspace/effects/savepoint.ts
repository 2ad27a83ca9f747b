/**
 * A point in the running execution unit to which the keyspace can be rolled back, used when a script is aborted.
 * Setting it costs only a few comparisons, so every script can have one.
 */
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { Store } from '#storage/keyspace/store.ts';

type SavepointStore = Pick<
  Store,
  'effects' | 'forget' | 'indexCatalog' | 'recording' | 'undo' | 'snapshotScan' | 'watches'
>;

export class Savepoint {
  readonly #store: SavepointStore;
  readonly #undoRow: (bytes: Uint8Array, start: number, end: number) => void;
  #effectBytes = 0;
  /** A script changes the catalog if it flushes a standalone cluster. */
  #indexCatalog = NO_LIBRARIES;

  /** @param undoRow applies a row of the undo log */
  constructor(
    store: SavepointStore,
    undoRow: (bytes: Uint8Array, start: number, end: number) => void,
  ) {
    this.#store = store;
    this.#undoRow = undoRow;
  }

  /** Sets the savepoint at the current state. Call {@link forget} when it is no longer needed. */
  set(): void {
    const { undo, watches, effects } = this.#store;
    undo.mark();
    watches.mark();
    this.#effectBytes = effects.length;
    this.#indexCatalog = this.#store.indexCatalog.all;
  }

  forget(): void {
    this.#store.watches.forgetMark();
  }

  /** False if the changes since the savepoint were too large to record for undo. */
  get canRollBack(): boolean {
    return this.#store.undo.possible;
  }

  /**
   * Rolls back to the savepoint and returns true if anything had changed. Hazards and the unit's awaited batch remain,
   * so the open batch must be logged even if it is now empty.
   */
  rollBack(): boolean {
    const store = this.#store;
    if (store.effects.length === this.#effectBytes) return false;
    store.snapshotScan.abandon();
    store.recording = false;
    store.undo.takeMarked(this.#undoRow);
    store.recording = true;
    store.effects.length = this.#effectBytes;
    store.forget();
    store.indexCatalog.rollBack(this.#indexCatalog);
    store.watches.rollBack();
    return true;
  }
}
