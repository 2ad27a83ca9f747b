/**
 * Implements short, growable arrays of 32-bit words. Each is one arena block, [count][words], and address 0 is the
 * empty list.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from './address.ts';
import type { Arena } from './arena.ts';

const MIN_BYTES = 16;

export class WordList {
  readonly #arena: Arena;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  count(list: number): number {
    return list === 0 ? 0 : this.at(list, -1);
  }

  at(list: number, index: number): number {
    return this.#arena.words[list >>> CHUNK_SHIFT][((list & UNIT_MASK) << WORD_SHIFT) + 1 + index];
  }

  set(list: number, index: number, word: number): void {
    this.#arena.words[list >>> CHUNK_SHIFT][((list & UNIT_MASK) << WORD_SHIFT) + 1 + index] = word;
  }

  /** Inserts a word at `index`. Returns the list's address, which may have changed. */
  insert(old: number, index: number, word: number): number {
    const list = this.#widen(old);
    const count = this.count(list);
    const words = this.#arena.words[list >>> CHUNK_SHIFT];
    const at = ((list & UNIT_MASK) << WORD_SHIFT) + 1;
    words.copyWithin(at + index + 1, at + index, at + count);
    words[at + index] = word;
    words[at - 1] = count + 1;
    return list;
  }

  /** Removes the word at `index`. Returns the list's address, or 0 if it is now empty. */
  remove(list: number, index: number): number {
    const count = this.count(list) - 1;
    if (count === 0) {
      this.#arena.free(list);
      return 0;
    }
    const words = this.#arena.words[list >>> CHUNK_SHIFT];
    const at = ((list & UNIT_MASK) << WORD_SHIFT) + 1;
    words.copyWithin(at + index, at + index + 1, at + count + 1);
    words[at - 1] = count;
    return list;
  }

  /** Returns a copy of the list. */
  copy(list: number): number {
    return list === 0 ? 0 : this.#copyTo(list, (this.count(list) + 1) * 4);
  }

  free(list: number): void {
    if (list !== 0) this.#arena.free(list);
  }

  /** Moves the list if it is in a sparse slab. Returns its address. */
  compact(list: number): number {
    if (list === 0 || !this.#arena.isSparse(list)) return list;
    const next = this.copy(list);
    this.#arena.free(list);
    return next;
  }

  memoryBytes(list: number): number {
    return list === 0 ? 0 : this.#arena.capacity(list);
  }

  #widen(list: number): number {
    if (list === 0) {
      const made = this.#arena.alloc(MIN_BYTES);
      this.set(made, -1, 0);
      return made;
    }
    const count = this.count(list);
    if ((count + 2) * 4 <= this.#arena.capacity(list)) return list;
    const next = this.#copyTo(list, (count + 2) * 8);
    this.#arena.free(list);
    return next;
  }

  #copyTo(list: number, bytes: number): number {
    const next = this.#arena.alloc(bytes);
    const count = this.count(list);
    for (let i = -1; i < count; i++) this.set(next, i, this.at(list, i));
    return next;
  }
}
