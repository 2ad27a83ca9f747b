/** Refers to a term by its value, so that the reference survives changes to the dictionary between steps. */
import type { Steps } from '#base/steps.ts';
import type { Dictionary, TermValue } from '#engine/search/index/dictionary.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import type { QueryContext } from './query-context.ts';

export class TermLookup {
  readonly #context: QueryContext;
  readonly #dictionary: Dictionary;
  readonly #value: TermValue;
  #version = -1;
  #term = 0;

  constructor(context: QueryContext, dictionary: number, value: TermValue) {
    this.#context = context;
    this.#dictionary = context.contents.termIndex.dictionaries[dictionary];
    this.#value = value;
  }

  /** The term's current address; 0 if no document contains it. */
  get term(): number {
    if (this.#version !== this.#dictionary.version) {
      this.#version = this.#dictionary.version;
      this.#term = this.#dictionary.find(this.#value);
      this.#context.budget.charge(2);
    }
    return this.#term;
  }

  /** The number of documents that contain the term. */
  get count(): number {
    const { term } = this;
    return term === 0 ? 0 : this.#context.contents.termIndex.terms.count(term);
  }

  frequencyIn(doc: number): number {
    this.#context.budget.chargeBounded(0.25);
    return this.#context.contents.termIndex.frequency(doc, this.term);
  }

  /** Reads the posting list from its end, as index/term-index.ts requires. */
  *gather(candidates: DocSet): Steps<void> {
    const { contents, budget } = this.#context;
    for (let left = this.count; left > 0;) {
      candidates.add(contents.termIndex.terms.docAt(this.#term, --left));
      if (!budget.spend(0.15)) continue;
      yield;
      left = Math.min(left, this.count);
    }
  }
}
