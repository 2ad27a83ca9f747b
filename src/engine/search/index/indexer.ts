/** Keeps the contents of an index up to date, in the background and on demand for queries. */
import { withCause } from '#protocol/resp/memory-causes.ts';
import type { Steps } from '#base/steps.ts';
import { endOfTables, firstTableOf } from '#storage/keyspace/databases.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { EXPIRY_DICTIONARY } from '#engine/search/documents/analyzer.ts';
import { SearchError } from '#engine/search/errors.ts';
import { type SearchLimits, StepBudget } from '#engine/search/limits.ts';
import { Backfill } from './backfill.ts';
import type { IndexContents } from './contents.ts';
import { DOC_FLAG, NO_DOC } from './document-table.ts';

export class Indexer {
  readonly contents: IndexContents;
  readonly backfill: Backfill;
  readonly limits: SearchLimits;
  readonly #keyspace: Keyspace;

  constructor(contents: IndexContents, keyspace: Keyspace, limits: SearchLimits) {
    this.contents = contents;
    this.limits = limits;
    this.#keyspace = keyspace;
    this.backfill = new Backfill(contents, keyspace, limits);
    this.backfill.request(firstTableOf(contents.physicalDb), endOfTables(contents.physicalDb));
    this.backfill.start();
  }

  /** Runs one background step. Returns false if there was nothing to do. */
  work(mayBackfill: boolean): boolean {
    const { backfill } = this;
    const { documents } = this.contents;
    const wasBackfilling = mayBackfill && backfill.pendingPasses > 0;
    if (wasBackfilling) backfill.step();
    if (documents.dequeued === documents.enqueued) return wasBackfilling && !backfill.isPaused;
    const budget = new StepBudget(this.limits.stepUnits);
    while (documents.dequeued < documents.enqueued) if (budget.spend(this.#processQueued())) break;
    return true;
  }

  /** Indexes every change and expiry so far. Each phase has a fixed end, so later writes cannot prolong it forever. */
  *catchUp(budget: StepBudget): Steps<void> {
    if (this.backfill.pendingPasses > 0) yield* this.#finishBackfill();
    const { documents } = this.contents;
    const { nowMs } = this.#keyspace;
    for (let doc = this.#firstExpired(nowMs); doc !== NO_DOC; doc = this.#firstExpired(nowMs)) {
      if (budget.spend(this.#updateNow(doc))) yield;
    }
    const { enqueued } = documents;
    while (documents.dequeued < enqueued) if (budget.spend(this.#processQueued())) yield;
  }

  /** Makes an existing document agree with its key until the step ends. Returns true if queries can find it. */
  refresh(doc: number, budget: StepBudget): boolean {
    if (this.#isOutdated(doc)) budget.charge(this.#updateNow(doc));
    // The caller opens the document afterward, so this charges for the previous one.
    budget.charge(this.contents.takeLoadUnits());
    return this.contents.documents.has(doc, DOC_FLAG.indexed);
  }

  *#finishBackfill(): Steps<void> {
    const { backfill } = this;
    const target = backfill.completedPasses + backfill.pendingPasses;
    while (backfill.completedPasses < target) {
      backfill.step();
      if (backfill.isPaused && !this.#keyspace.eviction.hasCandidates) {
        throw new SearchError(
          withCause(
            'search_index',
            'OOM the index is incomplete because its backfill reached maxmemory; free memory or raise the limit',
          ),
        );
      }
      yield;
    }
  }

  #isOutdated(doc: number): boolean {
    const { documents, termIndex } = this.contents;
    if (documents.has(doc, DOC_FLAG.dirty) || this.backfill.isPending(documents.slotOf(doc)))
      return true;
    if (termIndex.dictionaries[EXPIRY_DICTIONARY].size === 0 || documents.termsOf(doc) === 0)
      return false;
    return (termIndex.firstNumber(doc, EXPIRY_DICTIONARY) ?? Infinity) < this.#keyspace.nowMs;
  }

  #firstExpired(nowMs: number): number {
    const { dictionaries, terms } = this.contents.termIndex;
    if (dictionaries[EXPIRY_DICTIONARY].size === 0) return NO_DOC;
    const term = dictionaries[EXPIRY_DICTIONARY].at(0);
    return terms.sortKey(term) < nowMs ? terms.docAt(term, 0) : NO_DOC;
  }

  /** Also queues the document, because only the queue frees document numbers. Returns the work units. */
  #updateNow(doc: number): number {
    this.contents.documents.markDirty(doc);
    return this.contents.update(doc);
  }

  /** Returns the work units. */
  #processQueued(): number {
    const { documents } = this.contents;
    const doc = documents.dequeue();
    const units = documents.has(doc, DOC_FLAG.dirty) ? this.contents.update(doc) : 1;
    if (documents.termsOf(doc) === 0) documents.remove(doc);
    return units;
  }
}
