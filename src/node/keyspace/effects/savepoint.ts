/**
 * A point in the running unit that the keyspace can go back to, as if nothing had happened since: for a script that is
 * ended before its time. Setting it costs a few comparisons, so that each script can have one.
 */
import type { Store } from '#node/keyspace/store.ts';

type SavepointStore = Pick<Store, 'effects' | 'forget' | 'recording' | 'undo' | 'walk' | 'watches'>;

export class Savepoint {
  readonly #store: SavepointStore;
  readonly #undoRow: (bytes: Uint8Array, start: number, end: number) => void;
  #effectBytes = 0;

  /** @param undoRow applies a row of the undo log */
  constructor(
    store: SavepointStore,
    undoRow: (bytes: Uint8Array, start: number, end: number) => void,
  ) {
    this.#store = store;
    this.#undoRow = undoRow;
  }

  /** It is here; to be told when it is needed no more. */
  set(): void {
    const { undo, watches, effects } = this.#store;
    undo.mark();
    watches.mark();
    this.#effectBytes = effects.length;
  }

  forget(): void {
    this.#store.watches.forgetMark();
  }

  /** False when too much went on since for going back. */
  get reachable(): boolean {
    return this.#store.undo.possible;
  }

  /**
   * Goes back; true when anything had changed. Hazards stay, and so does what the unit waits for: the open batch has to
   * be logged, even if nothing is left in it.
   */
  goBack(): boolean {
    const store = this.#store;
    if (store.effects.length === this.#effectBytes) return false;
    store.walk.abandon();
    store.recording = false;
    store.undo.takeMarked(this.#undoRow);
    store.recording = true;
    store.effects.length = this.#effectBytes;
    store.forget();
    store.watches.goBack();
    return true;
  }
}
