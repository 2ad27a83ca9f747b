/**
 * A point in the running execution unit to which the keyspace can be rolled back, used when a script or transaction is
 * aborted. Setting it costs only a few comparisons, so each of them can have one. Savepoints can be nested.
 */
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { Store } from '#storage/keyspace/store.ts';
import type { WatchMark } from '#storage/keyspace/watches.ts';
import type { UndoMark } from './undo-log.ts';

type SavepointStore = Pick<
  Store,
  | 'captures'
  | 'effects'
  | 'forget'
  | 'indexCatalog'
  | 'libraries'
  | 'scripts'
  | 'recording'
  | 'undo'
  | 'snapshotScan'
  | 'watches'
>;

export class Savepoint {
  readonly #store: SavepointStore;
  readonly #undoRow: (bytes: Uint8Array, start: number, end: number) => void;
  readonly #onRewound: () => void;
  readonly #undoMark: UndoMark = { rows: 0, kept: 0, losses: 0 };
  readonly #watchMark: WatchMark = new Map();
  #isSet = false;
  #scans = 0;
  #drops = 0;
  #effectBytes = 0;
  #libraries = NO_LIBRARIES;
  #scripts = NO_LIBRARIES;
  #indexCatalog = NO_LIBRARIES;

  /** @param undoRow applies a row of the undo log */
  constructor(
    store: SavepointStore,
    undoRow: (bytes: Uint8Array, start: number, end: number) => void,
    onRewound: () => void,
  ) {
    this.#onRewound = onRewound;
    this.#store = store;
    this.#undoRow = undoRow;
  }

  /** Sets the savepoint at the current state. Call {@link forget} when it is no longer needed. */
  set(): void {
    const { undo, watches, effects } = this.#store;
    if (this.#isSet) undo.releaseMark();
    this.#isSet = true;
    undo.mark(this.#undoMark);
    this.#scans = this.#store.snapshotScan.begun;
    this.#drops = undo.drops;
    watches.mark(this.#watchMark);
    this.#effectBytes = effects.length;
    this.#libraries = this.#store.libraries.all;
    this.#scripts = this.#store.scripts.all;
    this.#indexCatalog = this.#store.indexCatalog.all;
  }

  forget(): void {
    if (this.#isSet) this.#store.undo.releaseMark();
    this.#isSet = false;
    this.#store.watches.forgetMark(this.#watchMark);
  }

  /** False if the changes since the savepoint needed too much memory for their undo data. */
  get canRollBack(): boolean {
    return this.#store.undo.reaches(this.#undoMark);
  }

  /**
   * Rolls back to the savepoint. Hazards and the unit's awaited batch remain,
   * so the open batch must be logged even if it is now empty.
   */
  rollBack(): void {
    const store = this.#store;
    if (store.effects.length === this.#effectBytes) return;
    // A scan has already emitted the old state of all changes since its start, but it cannot follow restored tables.
    const { snapshotScan, undo } = store;
    if (snapshotScan.begun !== this.#scans || undo.drops !== this.#drops) snapshotScan.abandon();
    store.recording = false;
    undo.takeMarked(this.#undoMark, this.#undoRow);
    store.recording = true;
    store.effects.length = this.#effectBytes;
    store.captures?.rolledBack();
    store.forget();
    store.indexCatalog.rollBack(this.#indexCatalog);
    store.libraries.rollBack(this.#libraries);
    store.scripts.rollBack(this.#scripts);
    store.watches.rollBack(this.#watchMark);
    this.#onRewound();
  }
}
