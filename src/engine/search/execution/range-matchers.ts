/** Matches ranges of a dictionary: numeric ranges, and patterns of words or tags. */
import type { Steps } from '#base/steps.ts';
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import type { Dictionary, TermValue } from '#engine/search/index/dictionary.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import type { PatternNode, RangeNode } from '#engine/search/query/query.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { TermLookup } from './term-lookup.ts';
import { countTerms } from './term-matchers.ts';
import { costOfPattern, matchesPattern } from './word-tests.ts';

const SAMPLED_TERMS = 16;

interface TermRange<Value extends TermValue> {
  readonly dictionary: Dictionary;
  /** The current rank of the first term in the range, and the rank after the last. */
  startRank(): number;
  endRank(): number;
  read(term: number): Value;
  accepts(value: Value): boolean;
  /** The work units of reading and testing the value. */
  cost(value: Value): number;
}

/** @param accepts tests the numbers within the bounds. */
export function numericMatcher(
  context: QueryContext,
  { field, min, max }: Pick<RangeNode, 'min' | 'max'> & { readonly field: Field },
  accepts: (value: number) => boolean = () => true,
): Matcher {
  const { terms, dictionaries } = context.contents.termIndex;
  const dictionary = dictionaries[dictionaryOf(field)];
  return rangeMatcher(context, {
    dictionary,
    startRank: () => dictionary.countBelow(min.value, min.isExclusive),
    endRank: () => dictionary.countBelow(max.value, !max.isExclusive),
    read: (term) => terms.sortKey(term),
    accepts: (value) =>
      (min.isExclusive ? value > min.value : value >= min.value) &&
      (max.isExclusive ? value < max.value : value <= max.value) &&
      accepts(value),
    cost: () => 0,
  });
}

export function patternMatcher(context: QueryContext, pattern: PatternNode): Matcher {
  const { contents } = context;
  const { terms, dictionaries } = contents.termIndex;
  const { field, mode } = pattern;
  const dictionary = dictionaries[dictionaryOf(field)];
  const prefix =
    mode === 'prefix'
      ? pattern.text
      : mode === 'wildcard'
        ? pattern.text.split(/[*?\\]/, 1)[0]
        : '';
  const successor = successorOf(prefix);
  const range: TermRange<string> = {
    dictionary,
    startRank: () => dictionary.countBelow(prefix, false),
    endRank: () => (successor === null ? dictionary.size : dictionary.countBelow(successor, false)),
    read: (term) => terms.text(term),
    accepts: (text) => matchesPattern(text, pattern),
    cost: (text) => costOfPattern(text, pattern),
  };
  const matcher = rangeMatcher(context, range);
  if (field.type === 'TAG') return matcher;
  // All expansions are scored as one term.
  return {
    ...matcher,
    score: (doc) =>
      context.scorer.term(contents, field, doc, frequencyIn(context, range, doc), matcher.estimate),
  };
}

/** Returns the first string after all those with this prefix, or null if there is none. */
function successorOf(prefix: string): string | null {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xff') last--;
  return last < 0 ? null : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

function rangeMatcher<Value extends TermValue>(
  context: QueryContext,
  range: TermRange<Value>,
): Matcher {
  return {
    estimate: estimate(context, range),
    gather: (candidates) => gather(context, range, candidates),
    test: (doc) => frequencyIn(context, range, doc) > 0,
    score: () => 0,
  };
}

function frequencyIn<Value extends TermValue>(
  context: QueryContext,
  range: TermRange<Value>,
  doc: number,
): number {
  return countTerms(context, doc, range.dictionary.number, (term) => {
    const value = range.read(term);
    context.budget.chargeBounded(range.cost(value));
    return range.accepts(value);
  });
}

/** Counts the postings of the first terms, and assumes the average for the rest. */
function estimate({ contents }: QueryContext, range: TermRange<TermValue>): number {
  const { dictionary } = range;
  const start = range.startRank();
  const count = range.endRank() - start;
  if (count <= 0) return 0;
  const sampled = Math.min(count, SAMPLED_TERMS);
  let postings = ((count - sampled) * dictionary.occurrences) / dictionary.size;
  for (let i = 0; i < sampled; i++)
    postings += contents.termIndex.terms.count(dictionary.at(start + i));
  return postings;
}

/** Goes from the highest term down, so that new timestamps or counters do not keep extending the scan. */
function* gather<Value extends TermValue>(
  context: QueryContext,
  range: TermRange<Value>,
  candidates: DocSet,
): Steps<void> {
  const { dictionary } = range;
  const { terms } = context.contents.termIndex;
  for (let start = range.startRank(), end = range.endRank(); end > start;) {
    const { version } = dictionary;
    const term = dictionary.at(--end);
    const value = range.read(term);
    context.budget.chargeBounded(range.cost(value));
    if (range.accepts(value)) {
      if (terms.count(term) === 1) candidates.add(terms.docAt(term, 0));
      else yield* new TermLookup(context, dictionary.number, value).gather(candidates);
    }
    if (context.budget.spend(1)) yield;
    if (dictionary.version === version) continue;
    start = range.startRank();
    end = dictionary.countBelow(value, false);
  }
}
