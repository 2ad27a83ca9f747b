/** Connects vector clauses to the vector indexes, and matches VECTOR_RANGE. */
import type { Steps } from '#base/steps.ts';
import { copyVector, IndexingError } from '#engine/search/documents/document-reader.ts';
import type { IndexContents } from '#engine/search/index/contents.ts';
import type { DocSet } from '#engine/search/index/doc-set.ts';
import { BYTES_PER_UNIT } from '#engine/search/limits.ts';
import type { VectorClause, VectorRangeNode } from '#engine/search/query/query.ts';
import type { VectorField } from '#engine/search/schema/schema.ts';
import type { VectorScope } from '#engine/vectors/search.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';

/** Another condition with fewer candidates than this is cheaper to check than a search of the vector index. */
const RANGE_ESTIMATE = 500;

export function vectorScope(
  contents: IndexContents,
  field: VectorField,
  filter: DocSet | null,
): VectorScope {
  return {
    filter: filter?.bitmap(contents.documents.end) ?? null,
    filterCount: filter?.size ?? 0,
    read: (doc) => readVector(contents, field, doc),
  };
}

/** The key may have changed since it was indexed. */
function readVector(contents: IndexContents, field: VectorField, doc: number): Uint8Array | null {
  if (!contents.documents.exists(doc) || contents.open(doc) === 0) return null;
  try {
    return contents.reader.vector(field);
  } catch (error) {
    if (error instanceof IndexingError) return null;
    throw error;
  }
}

/** Returns the exact distance of an admitted document, or null if it has no vector. */
export function distanceOf(
  { contents, budget }: QueryContext,
  clause: VectorClause,
  doc: number,
): number | null {
  const vector = copyVector(contents.openIndexed(doc), clause.field);
  budget.charge(4 + contents.reader.bytesRead / BYTES_PER_UNIT);
  return vector === null ? null : contents.vectors.of(clause.field).distance(clause.vector, vector);
}

export function vectorRangeMatcher(context: QueryContext, range: VectorRangeNode): Matcher {
  const { contents, budget } = context;
  return {
    estimate: RANGE_ESTIMATE,
    *gather(candidates: DocSet): Steps<void> {
      const scope = vectorScope(contents, range.field, null);
      const { docs } = yield* contents.vectors
        .of(range.field)
        .within(range.vector, range.radius, range.epsilon, scope);
      for (const doc of docs) {
        candidates.add(doc);
        if (budget.spend(0.15)) yield;
      }
    },
    test: (doc) => (distanceOf(context, range, doc) ?? Number.NaN) <= range.radius,
    score: () => 0,
  };
}
