/** Fails a query whose result depends on a value that was too large to index, so that no match is silently missing. */
import type { Steps } from '#base/steps.ts';
import { MISSING_DICTIONARY, unindexedTermOf } from '#engine/search/documents/analyzer.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { DocSet } from '#engine/search/index/doc-set.ts';
import { MAX_KEY_BYTES } from '#engine/search/index/key-filter.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { TermLookup } from './term-lookup.ts';

/** Returns a matcher that also proposes the documents whose field is not indexed, and fails when it tests one. */
export function guarded(context: QueryContext, field: Field, matcher: Matcher): Matcher {
  const unindexed = new TermLookup(context, MISSING_DICTIONARY, unindexedTermOf(field));
  if (unindexed.count === 0) return matcher;
  return {
    estimate: matcher.estimate + unindexed.count,
    *gather(candidates: DocSet): Steps<void> {
      yield* matcher.gather(candidates);
      yield* unindexed.gather(candidates);
    },
    test(doc) {
      if (unindexed.frequencyIn(doc) > 0) throw tooLarge(context, field, doc);
      return matcher.test(doc);
    },
    score: (doc) => matcher.score(doc),
  };
}

/**
 * Fails if a document matches although this field is not indexed in it.
 * @param field null for the input of the index's FILTER.
 */
export function* refuseUnindexed(
  context: QueryContext,
  field: Field | null,
  matcher: Pick<Matcher, 'test'>,
): Steps<void> {
  const unindexed = new TermLookup(context, MISSING_DICTIONARY, unindexedTermOf(field));
  if (unindexed.count === 0) return;
  const docs = new DocSet();
  yield* unindexed.gather(docs);
  for (let at = 0; at < docs.size; at++) {
    const doc = docs.at(at);
    if (context.admit(doc) && unindexed.frequencyIn(doc) > 0 && matcher.test(doc))
      throw tooLarge(context, field, doc);
    if (context.budget.spend(1)) yield;
  }
}

export function refuseLongNames({ contents }: QueryContext): void {
  if (contents.longNames.size === 0) return;
  throw new SearchError(
    `ERR the index lacks ${contents.longNames.size} documents whose key names exceed ${MAX_KEY_BYTES} bytes; rename or delete them`,
  );
}

function tooLarge({ contents }: QueryContext, field: Field | null, doc: number): SearchError {
  const subject = field === null ? 'a value in the FILTER' : `field ${quoted(field.name)}`;
  return new SearchError(
    `ERR the query depends on ${subject} of key ${quoted(contents.documents.nameOf(doc))}, which is too large to index; shorten or split the document`,
  );
}
