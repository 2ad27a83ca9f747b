/** Chooses the vector along which codes are exact, so that a common offset costs no precision. */
import type { VectorOptions } from './options.ts';

/** The center is chosen once an index has this many nodes. */
export const SAMPLE_SIZE = 15;

/** Returns the median of each dimension, which a few outliers or placeholder vectors do not affect. */
export function centerOf(
  sample: readonly Float32Array[],
  { dimensions, metric }: VectorOptions,
): Float32Array {
  const divisors = sample.map((vector) => (metric === 'COSINE' ? lengthOf(vector) || 1 : 1));
  const column = new Float32Array(sample.length);
  return new Float32Array(dimensions).map((_, dimension) => {
    for (let i = 0; i < sample.length; i++) column[i] = sample[i][dimension] / divisors[i];
    column.sort();
    return column[sample.length >>> 1];
  });
}

function lengthOf(vector: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < vector.length; i++) sum += vector[i] * vector[i];
  return Math.sqrt(sum);
}
