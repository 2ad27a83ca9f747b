/** Holds what the parts of one running query share. */
import type { Steps } from '#base/steps.ts';
import type { IndexContents } from '#engine/search/index/contents.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import type { Indexer } from '#engine/search/index/indexer.ts';
import { MemoryBudget, StepBudget } from '#engine/search/limits.ts';
import { SCORERS } from './scorers.ts';

export class QueryContext {
  readonly contents: IndexContents;
  readonly budget: StepBudget;
  readonly memory: MemoryBudget;
  scorer = SCORERS.BM25STD;
  readonly #indexer: Indexer;
  readonly #slots: Uint8Array | null;
  /** Later documents are ignored, so a key that is deleted and created again cannot count twice. */
  #firstNewSerial = 0;

  /** @param slots a flag for each slot to search; null for all. */
  constructor(indexer: Indexer, slots: Uint8Array | null) {
    this.contents = indexer.contents;
    this.budget = new StepBudget(indexer.limits.stepUnits);
    this.memory = new MemoryBudget(indexer.limits.resultBytes);
    this.#indexer = indexer;
    this.#slots = slots;
  }

  /** Must complete before the query reads the index. */
  *catchUp(): Steps<void> {
    yield* this.#indexer.catchUp(this.budget);
    this.#firstNewSerial = this.contents.documents.added;
  }

  coversSlotOf(doc: number): boolean {
    return this.#slots === null || this.#slots[this.contents.documents.slotOf(doc)] !== 0;
  }

  /** True if the query covers the document. If so, the document agrees with its key until the step ends. */
  admit(doc: number): boolean {
    const { documents } = this.contents;
    if (!documents.exists(doc) || documents.serialOf(doc) >= this.#firstNewSerial) return false;
    return this.coversSlotOf(doc) && this.#indexer.refresh(doc, this.budget);
  }

  /** Runs the steps, and adds the documents that are updated meanwhile to `changed`. */
  *trackChanges(changed: DocSet, steps: Steps<void>): Steps<void> {
    this.contents.changeTrackers.add(changed);
    try {
      yield* steps;
    } finally {
      this.contents.changeTrackers.delete(changed);
    }
  }
}
