/** Orders the distinct words, tags or numbers of a field in the B+-tree that sorted sets use. */
import { scratchLatin1 } from '#base/bytes.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { ScoreTree } from '#storage/data/sorted-set/score-tree.ts';
import type { Terms } from './terms.ts';

/** A dictionary holds either strings or numbers. */
export type TermValue = string | number;

const TREE_ROOT_BYTES = 24;
/** The sort key of a string holds its first bytes, so that most comparisons stay within the tree's nodes. */
const SORT_KEY_BYTES = 6;

function sortKeyOf(value: TermValue): number {
  if (typeof value === 'number') return value;
  let key = 0;
  for (let i = 0; i < SORT_KEY_BYTES; i++)
    key = key * 256 + (i < value.length ? value.charCodeAt(i) : 0);
  return key;
}

function textOf(value: TermValue): string {
  return typeof value === 'number' ? '' : value;
}

export class Dictionary {
  readonly number: number;
  size = 0;
  /** The number of times that the terms occur in all documents. */
  occurrences = 0;
  /** Changes when a term is added or removed, which invalidates the addresses and ranks that a query has cached. */
  version = 0;
  readonly #arena: Arena;
  readonly #tree: ScoreTree;
  readonly #terms: Terms;
  readonly #root: number;

  constructor(number: number, arena: Arena, tree: ScoreTree, terms: Terms) {
    this.number = number;
    this.#arena = arena;
    this.#tree = tree;
    this.#terms = terms;
    this.#root = arena.alloc(TREE_ROOT_BYTES);
    tree.initialize(this.#root);
  }

  /** Returns the term with this value, or 0. */
  find(value: TermValue): number {
    if (this.size === 0) return 0;
    const key = sortKeyOf(value);
    const text = textOf(value);
    const term = this.#tree.findNotAfter(this.#root, key, scratchLatin1(text), 0, text.length);
    return this.#terms.sortKey(term) === key && this.#terms.hasText(term, text) ? term : 0;
  }

  findOrAdd(value: TermValue): number {
    const found = this.find(value);
    if (found !== 0) return found;
    const key = sortKeyOf(value);
    const text = textOf(value);
    const term = this.#terms.create(this.number, key, text);
    this.#tree.insert(this.#root, key, term, scratchLatin1(text), 0, text.length);
    this.size++;
    this.version++;
    return term;
  }

  /** Frees a term together with its only posting. */
  remove(term: number): void {
    const text = this.#terms.text(term);
    this.#tree.remove(this.#root, this.#terms.sortKey(term), scratchLatin1(text), 0, text.length);
    this.#arena.free(term);
    this.size--;
    this.version++;
  }

  /** Counts the terms below a value, or also the equal one if `inclusive`. */
  countBelow(value: TermValue, inclusive: boolean): number {
    const text = inclusive ? `${textOf(value)}\0` : textOf(value);
    return this.#tree.rankOf(this.#root, sortKeyOf(value), scratchLatin1(text), 0, text.length);
  }

  /** Returns the term with this rank, which must exist. */
  at(rank: number): number {
    this.#tree.seek(this.#root, rank);
    return this.#tree.entry;
  }
}
