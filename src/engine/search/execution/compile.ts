/** Turns a query's syntax tree into matchers. */
import { fromLatin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { storedNameIn } from '#storage/keyspace/databases.ts';
import { MISSING_DICTIONARY } from '#engine/search/documents/analyzer.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import { NO_DOC } from '#engine/search/index/document-table.ts';
import type { QueryNode } from '#engine/search/query/query.ts';
import {
  fullScan,
  intersection,
  type Matcher,
  scoreIfMatching,
  union,
  weighted,
} from './matcher.ts';
import { radiusMatcher, shapeMatcher } from './geo-matchers.ts';
import { nearMatcher } from './near-matcher.ts';
import type { QueryContext } from './query-context.ts';
import { numericMatcher, patternMatcher } from './range-matchers.ts';
import { TermLookup } from './term-lookup.ts';
import { anyTerm, phraseMatcher, tagsMatcher, wordMatcher } from './term-matchers.ts';
import { guarded } from './unindexed.ts';
import { vectorRangeMatcher } from './vector-matching.ts';

export function compile(context: QueryContext, node: QueryNode): Matcher {
  // As in RediSearch, a condition on a field that is not indexed matches nothing.
  if ('field' in node && node.field.flags.has('NOINDEX')) return anyTerm([]);
  const matcher = matcherOf(context, node);
  return 'field' in node && node.kind !== 'missing'
    ? guarded(context, node.field, matcher)
    : matcher;
}

function matcherOf(context: QueryContext, node: QueryNode): Matcher {
  switch (node.kind) {
    case 'all':
      return fullScan(
        context,
        () => true,
        () => context.scorer.wildcard,
      );
    case 'near':
      return nearMatcher(context, node, compile(context, { kind: 'and', children: node.children }));
    case 'and':
      return intersection(node.children.map((child) => compile(context, child)));
    case 'or':
      return union(
        context,
        node.children.map((child) => compile(context, child)),
      );
    case 'not': {
      const child = compile(context, node.child);
      return fullScan(context, (doc) => !child.test(doc));
    }
    case 'optional': {
      const child = compile(context, node.child);
      return fullScan(
        context,
        () => true,
        (doc) => scoreIfMatching(child, doc),
      );
    }
    case 'weight':
      return weighted(compile(context, node.child), node.weight);
    case 'missing':
      return anyTerm([new TermLookup(context, MISSING_DICTIONARY, node.field.number)]);
    case 'keys':
      return keysMatcher(context, node.keys);
    case 'word':
      return wordMatcher(context, node);
    case 'phrase':
      return phraseMatcher(context, node);
    case 'tags':
      return tagsMatcher(context, node);
    case 'pattern':
      return patternMatcher(context, node);
    case 'range':
      return numericMatcher(context, node);
    case 'radius':
      return radiusMatcher(context, node);
    case 'shape':
      return shapeMatcher(context, node);
    default:
      return vectorRangeMatcher(context, node);
  }
}

function keysMatcher({ contents, budget }: QueryContext, keys: readonly string[]): Matcher {
  const wanted = new Set(keys);
  return {
    estimate: wanted.size,
    *gather(candidates: DocSet): Steps<void> {
      for (const key of wanted) {
        const name = storedNameIn(contents.physicalDb, fromLatin1(key));
        const doc = contents.documents.find(name, 0, name.length);
        if (doc !== NO_DOC) candidates.add(doc);
        if (budget.spend(4)) yield;
      }
    },
    test: (doc) => wanted.has(contents.documents.nameOf(doc)),
    score: () => 0,
  };
}
