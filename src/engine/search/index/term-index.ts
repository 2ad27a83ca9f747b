/**
 * Maintains the inverted index (term to documents) and the forward index (document to terms). A document's forward
 * block consists of 32-bit words:
 *
 *     offsets    the start of each dictionary's sequence, then the start and the end of the postings
 *     sequences  the terms in document order; 0 separates two values
 *     postings   for each distinct term, in address order: the term, the position in its posting list, the frequency
 *
 * Invariant: a document only ever moves toward the start of a posting list. A reader that goes from the end to the
 * start therefore sees every document that stays in the list.
 */
import type { Arena } from '#storage/data/arena.ts';
import { ScoreTree } from '#storage/data/sorted-set/score-tree.ts';
import type { Share } from '#engine/vectors/graph.ts';
import { setWordAt, WORD_BYTES, wordAt, wordsAt } from './blocks.ts';
import { Dictionary, type TermValue } from './dictionary.ts';
import type { DocumentTable } from './document-table.ts';
import { TERM_HEADER_BYTES, Terms } from './terms.ts';

const POSITION = 1;
const FREQUENCY = 2;
const POSTING_WORDS = 3;

/** The values of a document's terms, by dictionary. */
type Sequences = readonly (readonly (TermValue | null)[])[];

export class TermIndex {
  readonly terms: Terms;
  readonly dictionaries: readonly Dictionary[];
  postingCount = 0;
  readonly #arena: Arena;
  readonly #documents: DocumentTable;

  constructor(arena: Arena, documents: DocumentTable, dictionaryCount: number) {
    const tree = new ScoreTree(arena, TERM_HEADER_BYTES);
    this.#arena = arena;
    this.#documents = documents;
    this.terms = new Terms(arena);
    this.dictionaries = Array.from(
      { length: dictionaryCount },
      (_, number) => new Dictionary(number, arena, tree, this.terms),
    );
  }

  /** Returns the length of a document's sequence for one dictionary. */
  lengthOf(doc: number, dictionary: number): number {
    const block = this.#documents.termsOf(doc);
    return wordAt(this.#arena, block, dictionary + 1) - wordAt(this.#arena, block, dictionary);
  }

  termAt(doc: number, dictionary: number, position: number): number {
    const block = this.#documents.termsOf(doc);
    return wordAt(this.#arena, block, wordAt(this.#arena, block, dictionary) + position);
  }

  /** Returns a document's first number in a numeric dictionary. */
  firstNumber(doc: number, dictionary: number): number | null {
    if (this.lengthOf(doc, dictionary) === 0) return null;
    return this.terms.sortKey(this.termAt(doc, dictionary, 0));
  }

  frequency(doc: number, term: number): number {
    const block = this.#documents.termsOf(doc);
    const at = this.#findPosting(block, term);
    return at < 0 ? 0 : wordAt(this.#arena, block, at + FREQUENCY);
  }

  /** Returns the memory of a document's forward block, postings and terms. */
  bytesOf(doc: number, share: Share): number {
    const { terms, dictionaries } = this;
    const arena = this.#arena;
    const block = this.#documents.termsOf(doc);
    if (block === 0) return 0;
    let bytes = arena.capacity(block);
    const end = wordAt(arena, block, dictionaries.length + 1);
    for (let at = wordAt(arena, block, dictionaries.length); at < end; at += POSTING_WORDS) {
      const term = wordAt(arena, block, at);
      bytes += terms.bytesPerDoc(term) + terms.bytesOf(term) * share(term, terms.count(term));
    }
    return bytes;
  }

  /** Sets the terms of a document that has none. Returns their number. */
  add(doc: number, sequences: Sequences): number {
    const headerWords = sequences.length + 2;
    const offsets: number[] = [];
    const terms: number[] = [];
    for (const dictionary of this.dictionaries) {
      const values = sequences[dictionary.number];
      offsets.push(headerWords + terms.length);
      dictionary.occurrences += values.length;
      for (const value of values) terms.push(value === null ? 0 : dictionary.findOrAdd(value));
    }
    const postings = this.#addPostings(doc, terms);
    const start = headerWords + terms.length;
    const end = start + postings.length;
    offsets.push(start, end);
    const block = this.#arena.alloc(end * WORD_BYTES);
    const words = wordsAt(this.#arena, block, 0, end);
    words.set(offsets);
    words.set(terms, headerWords);
    words.set(postings, start);
    this.#documents.setTermsOf(doc, block);
    return terms.length;
  }

  /** Removes the terms of a document, if it has any. Returns the number of distinct ones. */
  remove(doc: number): number {
    const arena = this.#arena;
    const block = this.#documents.termsOf(doc);
    if (block === 0) return 0;
    for (const dictionary of this.dictionaries)
      dictionary.occurrences -= this.lengthOf(doc, dictionary.number);
    const start = wordAt(arena, block, this.dictionaries.length);
    const end = wordAt(arena, block, this.dictionaries.length + 1);
    for (let at = start; at < end; at += POSTING_WORDS) {
      this.#removePosting(wordAt(arena, block, at), wordAt(arena, block, at + POSITION));
    }
    arena.free(block);
    this.#documents.setTermsOf(doc, 0);
    return (end - start) / POSTING_WORDS;
  }

  #addPostings(doc: number, terms: readonly number[]): number[] {
    const postings: number[] = [];
    const sorted = new Int32Array(terms).sort();
    for (let start = 0, end = 0; start < sorted.length; start = end) {
      const term = sorted[start];
      while (end < sorted.length && sorted[end] === term) end++;
      if (term !== 0) postings.push(term, this.terms.addDoc(term, doc), end - start);
    }
    this.postingCount += postings.length / POSTING_WORDS;
    return postings;
  }

  #removePosting(term: number, position: number): void {
    this.postingCount--;
    if (this.terms.count(term) === 1) {
      this.dictionaries[this.terms.dictionary(term)].remove(term);
      return;
    }
    const moved = this.#documents.termsOf(this.terms.removeDocAt(term, position));
    setWordAt(this.#arena, moved, this.#findPosting(moved, term) + POSITION, position);
  }

  /** Returns the word offset of a term's posting in a forward block, or -1. */
  #findPosting(block: number, term: number): number {
    const arena = this.#arena;
    const start = wordAt(arena, block, this.dictionaries.length);
    let low = 0;
    let high = (wordAt(arena, block, this.dictionaries.length + 1) - start) / POSTING_WORDS;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const at = start + middle * POSTING_WORDS;
      const other = wordAt(arena, block, at);
      if (other === term) return at;
      if (other < term) low = middle + 1;
      else high = middle;
    }
    return -1;
  }
}
