/** Parses the algorithm and the attributes of a VECTOR field in FT.CREATE. */
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import { MAX_DIMENSIONS, MAX_EF, MAX_M, METRICS } from '#engine/vectors/options.ts';
import { ELEMENT_TYPES, FLOAT32 } from './element-types.ts';
import type { VectorField } from './schema.ts';

const MAX_ATTRIBUTES = 64;
export const MAX_EPSILON = 1000;

export function parseVectorOptions(
  outer: ArgumentReader,
): Omit<VectorField, 'number' | 'name' | 'identifier' | 'flags' | 'isMultiValue'> {
  const algorithm = outer.oneOf('the vector algorithm', ['FLAT', 'HNSW']);
  const reader = new ArgumentReader(outer.list('the vector attributes', MAX_ATTRIBUTES));
  const graph = { m: 16, efConstruction: 200, efRuntime: 10, epsilon: 0.01 };
  let elementType = FLOAT32;
  let dimensions = 0;
  let metric: VectorField['metric'] | null = null;
  while (!reader.isAtEnd) {
    if (reader.accept('TYPE')) elementType = reader.named('TYPE', ELEMENT_TYPES);
    else if (reader.accept('DIM')) dimensions = reader.integer('DIM', 1, MAX_DIMENSIONS);
    else if (reader.accept('DISTANCE_METRIC')) metric = reader.oneOf('DISTANCE_METRIC', METRICS);
    else if (reader.accept('M')) graph.m = reader.integer('M', 2, MAX_M);
    else if (reader.accept('EF_CONSTRUCTION'))
      graph.efConstruction = reader.integer('EF_CONSTRUCTION', 1, MAX_EF);
    else if (reader.accept('EF_RUNTIME')) graph.efRuntime = reader.integer('EF_RUNTIME', 1, MAX_EF);
    else if (reader.accept('EPSILON')) graph.epsilon = reader.number('EPSILON', 0, MAX_EPSILON);
    // An index grows as needed, so these two have no effect.
    else if (reader.accept('INITIAL_CAP')) reader.integer('INITIAL_CAP', 0, 2 ** 32);
    else if (reader.accept('BLOCK_SIZE')) reader.integer('BLOCK_SIZE', 0, 2 ** 32);
    else throw reader.unexpected();
  }
  if (dimensions === 0 || metric === null) {
    throw new SearchError(
      'ERR Missing mandatory parameter: a vector field needs DIM and DISTANCE_METRIC',
    );
  }
  return { type: 'VECTOR', algorithm, elementType, dimensions, metric, ...graph };
}
