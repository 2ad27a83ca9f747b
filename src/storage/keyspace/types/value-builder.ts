/**
 * Base class for adding elements to a collection without recording effects or undo data, for the snapshot loader and
 * for RESTORE. Each value type has a subclass that overrides the one `add…` method for its kind of element, such as
 * `addField` for hashes. The methods with a result return false for a duplicate or malformed element.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { invariant } from '#base/invariant.ts';
import type { BuilderStore } from './type-store.ts';

const WRONG_FORM = 'a value is built from the element form of its type';

export abstract class ValueBuilder {
  /** Current root of the collection. */
  root = 0;
  /** The encoding that Redis would use for the collection, given the elements added since {@link open}. */
  encoding = 0;
  /** Number of elements added since {@link open}. */
  added = 0;
  protected readonly store: BuilderStore;

  constructor(store: BuilderStore) {
    this.store = store;
  }

  /** Starts or continues a collection. */
  open(root: number, encoding: number): void {
    this.root = root;
    this.encoding = encoding;
    this.added = 0;
  }

  /**
   * Releases the spare capacity of the collection. That capacity depends on the order of the additions, so
   * loaded data could otherwise need more memory than its source. May throw ArenaFullError.
   */
  shrinkToFit(): void {}

  /** Updates the collection's record, which is in the index, for the elements added since {@link open}. */
  close(record: number): void {
    this.store.records.setRootOf(record, this.root);
  }

  addField(_field: ByteRange, _value: ByteRange): boolean {
    invariant(false, WRONG_FORM);
  }

  addMember(_member: ByteRange): boolean {
    invariant(false, WRONG_FORM);
  }

  addScored(_score: number, _member: ByteRange): boolean {
    invariant(false, WRONG_FORM);
  }

  /** Appends an element. */
  addElement(_element: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addPart(_part: ByteRange): boolean {
    invariant(false, WRONG_FORM);
  }

  /** Counts an element whose addition left the collection at `root`. */
  protected count(root: number): void {
    this.root = root;
    this.added++;
  }
}
