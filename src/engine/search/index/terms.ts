/**
 * Stores terms and their posting lists. A term is the address of a block:
 *
 *     [sort key f64][text length][dictionary][document count][posting list][text]
 *
 * The block is also the term's ScoreTree entry. A posting list is an unordered array of document
 * numbers. A term with one document stores that number in place of the list's address.
 */
import { latin1 } from '#base/bytes.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, FLOAT_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { setWordAt, WORD_BYTES, wordAt, wordsAt } from './blocks.ts';

const LENGTH = 2;
const DICTIONARY = 3;
const COUNT = 4;
const POSTINGS = 5;
export const TERM_HEADER_BYTES = 24;
/** A term's share of its dictionary's tree, whose nodes are at least half full. */
const TREE_BYTES = 24;

export class Terms {
  readonly #arena: Arena;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  create(dictionary: number, sortKey: number, text: string): number {
    const arena = this.#arena;
    const term = arena.alloc(TERM_HEADER_BYTES + text.length);
    setWordAt(arena, term, COUNT, 0);
    setWordAt(arena, term, LENGTH, text.length);
    setWordAt(arena, term, DICTIONARY, dictionary);
    arena.floats[term >>> CHUNK_SHIFT][(term & UNIT_MASK) << FLOAT_SHIFT] = sortKey;
    const bytes = arena.bytes[term >>> CHUNK_SHIFT];
    const start = textStart(term);
    for (let i = 0; i < text.length; i++) bytes[start + i] = text.charCodeAt(i);
    return term;
  }

  /** Returns the number of documents that contain the term. */
  count(term: number): number {
    return wordAt(this.#arena, term, COUNT);
  }

  /** Returns the memory of a term without its posting list. */
  bytesOf(term: number): number {
    return this.#arena.capacity(term) + TREE_BYTES;
  }

  /** Returns the memory of the posting list for each of its documents. */
  bytesPerDoc(term: number): number {
    const count = this.count(term);
    return count === 1 ? 0 : this.#arena.capacity(wordAt(this.#arena, term, POSTINGS)) / count;
  }

  dictionary(term: number): number {
    return wordAt(this.#arena, term, DICTIONARY);
  }

  /** The sort key of a numeric term is its value. */
  sortKey(term: number): number {
    return this.#arena.floats[term >>> CHUNK_SHIFT][(term & UNIT_MASK) << FLOAT_SHIFT];
  }

  text(term: number): string {
    const start = textStart(term);
    return latin1(
      this.#arena.bytes[term >>> CHUNK_SHIFT],
      start,
      start + wordAt(this.#arena, term, LENGTH),
    );
  }

  hasText(term: number, text: string): boolean {
    if (wordAt(this.#arena, term, LENGTH) !== text.length) return false;
    const bytes = this.#arena.bytes[term >>> CHUNK_SHIFT];
    const start = textStart(term);
    for (let i = 0; i < text.length; i++) if (bytes[start + i] !== text.charCodeAt(i)) return false;
    return true;
  }

  docAt(term: number, position: number): number {
    const list = wordAt(this.#arena, term, POSTINGS);
    return this.count(term) === 1 ? list : wordAt(this.#arena, list, position);
  }

  /** Appends a document to the posting list and returns its position. */
  addDoc(term: number, doc: number): number {
    const arena = this.#arena;
    const count = this.count(term);
    let list = wordAt(arena, term, POSTINGS);
    if (count === 1) {
      const first = list;
      list = arena.alloc(2 * WORD_BYTES);
      setWordAt(arena, list, 0, first);
    } else if (count > 1 && count * WORD_BYTES >= arena.capacity(list)) {
      list = this.#resize(list, count);
    }
    if (count > 0) setWordAt(arena, list, count, doc);
    setWordAt(arena, term, POSTINGS, count === 0 ? doc : list);
    setWordAt(arena, term, COUNT, count + 1);
    return count;
  }

  /** Overwrites a position with the last document, which it returns. The term must have at least two documents. */
  removeDocAt(term: number, position: number): number {
    const arena = this.#arena;
    const count = this.count(term) - 1;
    const list = wordAt(arena, term, POSTINGS);
    const moved = wordAt(arena, list, count);
    setWordAt(arena, list, position, moved);
    setWordAt(arena, term, COUNT, count);
    if (count === 1) {
      setWordAt(arena, term, POSTINGS, wordAt(arena, list, 0));
      arena.free(list);
    } else if (count * WORD_BYTES * 3 < arena.capacity(list)) {
      setWordAt(arena, term, POSTINGS, this.#resize(list, count));
    }
    return moved;
  }

  /** Moves a list to a block with space for half as many documents again. */
  #resize(list: number, count: number): number {
    const arena = this.#arena;
    const resized = arena.alloc((count + (count >>> 1)) * WORD_BYTES);
    wordsAt(arena, resized, 0, count).set(wordsAt(arena, list, 0, count));
    arena.free(list);
    return resized;
  }
}

function textStart(term: number): number {
  return ((term & UNIT_MASK) << BYTE_SHIFT) + TERM_HEADER_BYTES;
}
