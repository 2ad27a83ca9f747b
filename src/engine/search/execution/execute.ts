/**
 * Runs a query while writes continue between its steps. The inverted index only proposes candidates. Each candidate is
 * then brought up to date, tested and passed on within one step, so a match and its fields reflect one state of the
 * key. A document that is updated while candidates are gathered becomes one too, so no match is missed.
 */
import type { Steps } from '#base/steps.ts';
import { DocSet } from '#engine/search/index/doc-set.ts';
import { NO_DOC } from '#engine/search/index/document-table.ts';
import type { KnnClause, Query } from '#engine/search/query/query.ts';
import { compile } from './compile.ts';
import { Match } from './match.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { SCORERS } from './scorers.ts';
import { refuseLongNames, refuseUnindexed } from './unindexed.ts';
import { distanceOf, vectorScope } from './vector-matching.ts';

/** Candidates are visited in runs of this length, which keeps most memory accesses sequential. */
const RUN_LENGTH = 32;

/** Visits each match once, in no particular order. With KNN, it visits at least the k nearest. */
export function* execute(
  context: QueryContext,
  query: Query,
  visit: (match: Match) => void,
): Steps<void> {
  context.scorer = SCORERS[query.scorer];
  yield* context.catchUp();
  refuseLongNames(context);
  yield* new Execution(context, query, visit).run();
}

class Execution {
  readonly #context: QueryContext;
  readonly #query: Query;
  readonly #matcher: Matcher;
  readonly #match: Match;
  readonly #visit: (match: Match) => void;
  readonly #candidateUnits: number;
  /** The documents that were updated during a KNN search, and those that it has checked. */
  readonly #changed = new DocSet();
  readonly #checked = new DocSet();

  constructor(context: QueryContext, query: Query, visit: (match: Match) => void) {
    this.#context = context;
    this.#query = query;
    this.#matcher = compile(context, query.filter);
    this.#match = new Match(context, query, this.#matcher);
    this.#visit = visit;
    this.#candidateUnits = 1 + query.termCount / 16;
  }

  *run(): Steps<void> {
    const { knn } = this.#query;
    yield* refuseUnindexed(this.#context, null, this.#matcher);
    if (knn === null) {
      yield* this.#forEachMatch((doc) => this.#emit(doc, 0));
      return;
    }
    yield* refuseUnindexed(this.#context, knn.field, this.#matcher);
    yield* this.#context.trackChanges(this.#changed, this.#searchNeighbors(knn));
    for (let i = 0; i < this.#changed.size; i++) {
      this.#checkNeighbor(knn, this.#changed.at(i), Number.NaN);
      if (this.#context.budget.spend(this.#candidateUnits)) yield;
    }
  }

  /**
   * The order is scattered. Candidates often arrive in the reverse of the requested order, and each would then enter
   * the top rows and have its fields loaded.
   */
  *#forEachMatch(visit: (doc: number) => void): Steps<void> {
    const context = this.#context;
    const candidates = new DocSet();
    yield* context.trackChanges(candidates, this.#matcher.gather(candidates));
    const runs = 2 ** (32 - Math.clz32(candidates.size / RUN_LENGTH));
    // An odd stride reaches every run, because their number is a power of two.
    const stride = (runs * 0.618) | 1;
    for (let i = 0, run = 0; i < runs; i++, run = (run + stride) % runs) {
      const end = Math.min((run + 1) * RUN_LENGTH, candidates.size);
      for (let at = run * RUN_LENGTH; at < end; at++) {
        const doc = candidates.at(at);
        if (context.admit(doc) && this.#matcher.test(doc)) visit(doc);
        if (context.budget.spend(this.#candidateUnits)) yield;
      }
    }
  }

  *#matchingEntries({ field }: KnnClause): Steps<DocSet> {
    const docs = new DocSet();
    yield* this.#forEachMatch((doc) => docs.add(doc));
    return yield* this.#context.contents.vectors.of(field).entriesOf(docs, this.#context.budget);
  }

  /** Asks the vector index again, for more neighbors, while changes or other slots leave fewer than k. */
  *#searchNeighbors(knn: KnnClause): Steps<void> {
    const context = this.#context;
    const vectors = context.contents.vectors.of(knn.field);
    const { index } = vectors;
    const { kind } = this.#query.filter;
    let filter = kind === 'all' || kind === 'optional' ? null : yield* this.#matchingEntries(knn);
    for (let confirmed = 0, asked = knn.k; confirmed < knn.k; asked *= 4) {
      const population = Math.min(index.size, filter?.size ?? Infinity);
      if (population === 0) return;
      const scope = vectorScope(context.contents, knn.field, filter);
      const { docs: entries, distances } = yield* index.nearest(
        knn.vector,
        asked,
        Math.max(asked, knn.ef),
        scope,
      );
      let hasOtherSlots = false;
      for (let i = 0; i < entries.length; i++) {
        const doc = vectors.docOf(entries[i]);
        if (doc === NO_DOC) continue;
        hasOtherSlots ||= !context.coversSlotOf(doc);
        if (this.#checkNeighbor(knn, doc, distances[i]) <= distances[entries.length - 1])
          confirmed++;
        if (context.budget.spend(this.#candidateUnits)) yield;
      }
      if (entries.length < asked && asked >= population) return;
      // One wider search is usually cheaper than building a filter of the query's slots.
      const needsFilter = filter === null && confirmed < knn.k && asked > knn.k;
      if (needsFilter && hasOtherSlots) filter = yield* this.#matchingEntries(knn);
    }
  }

  /** Emits a document if it matches and is new to the search. Returns its current distance, or else NaN. */
  #checkNeighbor(knn: KnnClause, doc: number, indexedDistance: number): number {
    if (this.#checked.has(doc)) return Number.NaN;
    this.#checked.add(doc);
    if (!this.#context.admit(doc) || !this.#matcher.test(doc)) return Number.NaN;
    // An approximate search may have missed the nearest of a document's vectors.
    const isUncertain = this.#changed.has(doc) || knn.field.isMultiValue;
    const distance = isUncertain ? distanceOf(this.#context, knn, doc) : indexedDistance;
    if (distance === null) return Number.NaN;
    this.#emit(doc, distance);
    return distance;
  }

  #emit(doc: number, knnDistance: number): void {
    this.#match.doc = doc;
    this.#match.knnDistance = knnDistance;
    this.#visit(this.#match);
  }
}
