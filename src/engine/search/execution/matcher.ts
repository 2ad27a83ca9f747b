/** Defines the executable form of a query node, and implements the Boolean operators. */
import type { Steps } from '#base/steps.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import type { QueryContext } from './query-context.ts';

export interface Matcher {
  /** The approximate number of candidates. */
  readonly estimate: number;
  /** Adds candidates: at least every matching document that is not updated meanwhile. */
  gather(candidates: DocSet): Steps<void>;
  /** Tests an admitted document. */
  test(doc: number): boolean;
  /** Returns the relevance of a document that passed {@link test}. */
  score(doc: number): number;
}

/** Returns a matcher for which every document is a candidate. */
export function fullScan(
  { contents, budget }: QueryContext,
  test: Matcher['test'],
  score: Matcher['score'] = () => 0,
): Matcher {
  function* gather(candidates: DocSet): Steps<void> {
    for (let doc = contents.documents.end - 1; doc >= 0; doc--) {
      if (contents.documents.exists(doc)) candidates.add(doc);
      if (budget.spend(0.1)) yield;
    }
  }
  return { estimate: Infinity, gather, test, score };
}

/** Only the most selective child supplies candidates. */
export function intersection(children: readonly Matcher[]): Matcher {
  const sorted = children.toSorted((a, b) => a.estimate - b.estimate || 0);
  return {
    estimate: sorted[0].estimate,
    gather: (candidates) => sorted[0].gather(candidates),
    test: (doc) => sorted.every((child) => child.test(doc)),
    score: (doc) => children.reduce((sum, child) => sum + child.score(doc), 0),
  };
}

export function union(context: QueryContext, children: readonly Matcher[]): Matcher {
  const test = (doc: number): boolean => children.some((child) => child.test(doc));
  const score = (doc: number): number =>
    children.reduce((sum, child) => context.scorer.unite(sum, scoreIfMatching(child, doc)), 0);
  function* gather(candidates: DocSet): Steps<void> {
    for (const child of children) yield* child.gather(candidates);
  }
  const estimate = children.reduce((sum, child) => sum + child.estimate, 0);
  return estimate === Infinity ? fullScan(context, test, score) : { estimate, gather, test, score };
}

export function weighted(child: Matcher, weight: number): Matcher {
  return {
    estimate: child.estimate,
    gather: (candidates) => child.gather(candidates),
    test: (doc) => child.test(doc),
    score: (doc) => weight * child.score(doc),
  };
}

export function scoreIfMatching(matcher: Matcher, doc: number): number {
  return matcher.test(doc) ? matcher.score(doc) : 0;
}
