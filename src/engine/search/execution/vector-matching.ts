/** Connects vector clauses to the vector indexes, and matches VECTOR_RANGE. */
import type { Steps } from '#base/steps.ts';
import { copyVectors, IndexingError } from '#engine/search/documents/document-reader.ts';
import type { IndexContents } from '#engine/search/index/contents.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import { NO_DOC } from '#engine/search/index/document-table.ts';
import { BYTES_PER_UNIT } from '#engine/search/limits.ts';
import type { VectorClause, VectorRangeNode } from '#engine/search/query/query.ts';
import type { VectorField } from '#engine/search/schema/schema.ts';
import type { VectorScope } from '#engine/vectors/search.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';

/** Another condition with fewer candidates than this is cheaper to check than a search of the vector index. */
const RANGE_ESTIMATE = 500;

/** @param entries those of the vector index that may be results; null for all. */
export function vectorScope(
  contents: IndexContents,
  field: VectorField,
  entries: DocSet | null,
): VectorScope {
  return {
    filter:
      entries?.bitmap(contents.vectors.of(field).endOfEntries(contents.documents.end)) ?? null,
    filterCount: entries?.size ?? 0,
    // Only an index on hashes reads vectors, and its entries are documents.
    read: (doc) => readVector(contents, field, doc),
  };
}

/** The key may have changed since it was indexed. */
function readVector(contents: IndexContents, field: VectorField, doc: number): Uint8Array | null {
  if (!contents.documents.exists(doc) || contents.open(doc) === 0) return null;
  try {
    return contents.reader.vectors(field).at(0) ?? null;
  } catch (error) {
    if (error instanceof IndexingError) return null;
    throw error;
  }
}

/** Returns the exact distance of an admitted document's nearest vector, or null if it has none. */
export function distanceOf(
  { contents, budget }: QueryContext,
  clause: VectorClause,
  doc: number,
): number | null {
  const vectors = copyVectors(contents.openIndexed(doc), clause.field);
  budget.charge(4 + contents.reader.bytesRead / BYTES_PER_UNIT);
  const { index } = contents.vectors.of(clause.field);
  return vectors.length === 0
    ? null
    : Math.min(...vectors.map((vector) => index.distance(clause.vector, vector)));
}

export function vectorRangeMatcher(context: QueryContext, range: VectorRangeNode): Matcher {
  const { contents, budget } = context;
  return {
    estimate: RANGE_ESTIMATE,
    *gather(candidates: DocSet): Steps<void> {
      const scope = vectorScope(contents, range.field, null);
      const vectors = contents.vectors.of(range.field);
      const { docs: entries } = yield* vectors.index.within(
        range.vector,
        range.radius,
        range.epsilon,
        scope,
      );
      for (const entry of entries) {
        const doc = vectors.docOf(entry);
        if (doc !== NO_DOC) candidates.add(doc);
        if (budget.spend(0.15)) yield;
      }
    },
    test: (doc) => (distanceOf(context, range, doc) ?? Number.NaN) <= range.radius,
    score: () => 0,
  };
}
