/** Parses KNN and VECTOR_RANGE clauses and their options. */
import { bytesOf } from '#engine/search/argument.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { isFiniteVector } from '#engine/search/documents/document-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { MAX_RESULTS } from '#engine/search/limits.ts';
import { FLOAT32, toFloat32 } from '#engine/search/schema/element-types.ts';
import type { VectorField } from '#engine/search/schema/schema.ts';
import type { KnnClause, VectorClause, VectorRangeNode } from './query.ts';
import { type QueryScanner, requireType } from './query-scanner.ts';

const MAX_EF = 4096;
/** Hints that choose how other servers find the neighbors, but not which ones. */
const HINTS = [
  'HYBRID_POLICY',
  'BATCH_SIZE',
  'SHARD_K_RATIO',
  'USE_SEARCH_HISTORY',
  'SEARCH_BUFFER_CAPACITY',
];

function readVector(scanner: QueryScanner, field: VectorField): Float32Array {
  const bytes = scanner.rawParameter();
  if (bytes === null) throw scanner.error('expected a parameter that holds the vector');
  const { dimensions, elementType } = field;
  const expected = dimensions * elementType.bytes;
  if (bytes.length !== expected) {
    throw new SearchError(
      `ERR query vector has ${bytes.length} bytes, but field ${quoted(field.name)} needs ${expected}`,
    );
  }
  const given = bytesOf(bytes);
  const vector =
    elementType === FLOAT32
      ? new Float32Array(given.buffer, given.byteOffset, dimensions)
      : toFloat32(elementType, given);
  if (!isFiniteVector(vector)) throw new SearchError('ERR query vector contains NaN or infinity');
  return vector;
}

/** Parses `[KNN k @field $vector option value …]`. */
export function parseKnn(scanner: QueryScanner): KnnClause {
  scanner.require(/\[\s*KNN\b/iy, "'[KNN'");
  const k = new ArgumentReader([scanner.value()]).integer('KNN', 0, MAX_RESULTS);
  scanner.expect('@');
  const field = requireType(scanner.field(), 'VECTOR');
  const vector = readVector(scanner, field);
  const clause = {
    field,
    vector,
    alias: `__${field.name}_score`,
    ef: field.efRuntime,
    epsilon: field.epsilon,
    k,
  };
  while (!scanner.accept(']')) setVectorOption(clause, scanner.name(), scanner.value());
  return clause;
}

/** Parses `[VECTOR_RANGE radius $vector]`. */
export function parseVectorRange(scanner: QueryScanner, field: VectorField): VectorRangeNode {
  scanner.require(/\[\s*VECTOR_RANGE\b/iy, "'[VECTOR_RANGE'");
  const radius = new ArgumentReader([scanner.value()]).number('VECTOR_RANGE', 0, Infinity);
  const vector = readVector(scanner, field);
  scanner.expect(']');
  return {
    kind: 'vectorRange',
    field,
    vector,
    alias: null,
    ef: field.efRuntime,
    epsilon: field.epsilon,
    radius,
  };
}

export function setVectorOption(clause: VectorClause, name: string, value: string): void {
  const reader = new ArgumentReader([name, value]);
  if (reader.accept('AS') || reader.accept('YIELD_DISTANCE_AS')) {
    clause.alias = value;
  } else if (reader.accept('EF_RUNTIME') || reader.accept('SEARCH_WINDOW_SIZE')) {
    clause.ef = reader.integer('EF_RUNTIME', 1, MAX_EF);
  } else if (reader.accept('EPSILON')) {
    clause.epsilon = reader.number('EPSILON', 0, Number.MAX_VALUE);
  } else if (!HINTS.some((option) => reader.accept(option))) {
    throw reader.unexpected();
  }
}
