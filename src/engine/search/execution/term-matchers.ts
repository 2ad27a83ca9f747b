/** Matches exact terms: words, phrases and tags. */
import type { Steps } from '#base/steps.ts';
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import type { PhraseNode, TagsNode, WordNode } from '#engine/search/query/query.ts';
import { intersection, type Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { TermLookup } from './term-lookup.ts';

/** With more tags in a query, it is faster to look up the tags of the document among them. */
const FEW_TAGS = 8;

export function anyTerm(lookups: readonly TermLookup[]): Matcher {
  return {
    estimate: lookups.reduce((sum, { count }) => sum + count, 0),
    *gather(candidates: DocSet): Steps<void> {
      for (const lookup of lookups) yield* lookup.gather(candidates);
    },
    test: (doc) => lookups.some((lookup) => lookup.frequencyIn(doc) > 0),
    score: () => 0,
  };
}

/** Counts the occurrences of accepted terms in a document. */
export function countTerms(
  context: QueryContext,
  doc: number,
  dictionary: number,
  accepts: (term: number) => boolean,
): number {
  const { termIndex } = context.contents;
  const length = termIndex.lengthOf(doc, dictionary);
  context.budget.chargeBounded(0.25 + length / 2);
  let count = 0;
  for (let position = 0; position < length; position++) {
    const term = termIndex.termAt(doc, dictionary, position);
    if (term !== 0 && accepts(term)) count++;
  }
  return count;
}

export function tagsMatcher(context: QueryContext, { field, tags }: TagsNode): Matcher {
  const dictionary = dictionaryOf(field);
  const matcher = anyTerm(tags.map((tag) => new TermLookup(context, dictionary, tag)));
  if (tags.length <= FEW_TAGS) return matcher;
  const wanted = new Set(tags);
  const accepts = (term: number): boolean => {
    const tag = context.contents.termIndex.terms.text(term);
    context.budget.chargeBounded(tag.length >>> 5);
    return wanted.has(tag);
  };
  return { ...matcher, test: (doc) => countTerms(context, doc, dictionary, accepts) > 0 };
}

export function wordMatcher(context: QueryContext, { field, text, reduce }: WordNode): Matcher {
  const { contents } = context;
  const lookups = [new TermLookup(context, dictionaryOf(field), text)];
  if (reduce !== null)
    lookups.push(new TermLookup(context, contents.analyzer.stemDictionaryOf(field), text));
  const matcher = anyTerm(lookups);
  const score = (doc: number): number => {
    const frequency = lookups.reduce((sum, lookup) => sum + lookup.frequencyIn(doc), 0);
    return context.scorer.term(contents, field, doc, frequency, matcher.estimate);
  };
  return { ...matcher, score };
}

export function phraseMatcher(context: QueryContext, { field, words }: PhraseNode): Matcher {
  const dictionary = dictionaryOf(field);
  const lookups = words.map((word) => new TermLookup(context, dictionary, word));
  const all = intersection(
    words.map((text) => wordMatcher(context, { kind: 'word', field, text, reduce: null })),
  );
  return {
    ...all,
    test: (doc) => all.test(doc) && containsSequence(context, doc, dictionary, lookups),
  };
}

function containsSequence(
  context: QueryContext,
  doc: number,
  dictionary: number,
  lookups: readonly TermLookup[],
): boolean {
  const { termIndex } = context.contents;
  const lastStart = termIndex.lengthOf(doc, dictionary) - lookups.length;
  for (let start = 0; start <= lastStart; start++) {
    let same = 0;
    while (
      same < lookups.length &&
      termIndex.termAt(doc, dictionary, start + same) === lookups[same].term
    )
      same++;
    context.budget.chargeBounded((same + 1) / 10);
    if (same === lookups.length) return true;
  }
  return false;
}
