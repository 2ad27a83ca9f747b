/** Declares the options of a vector index. */

/** The position of a metric is its number in the kernel and in snapshots. */
export const METRICS = ['L2', 'IP', 'COSINE'] as const;
export const MAX_DIMENSIONS = 32_768;
export const MAX_M = 512;
export const MAX_EF = 4096;

export interface VectorOptions {
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly dimensions: number;
  /** L2 is the squared Euclidean distance. IP and COSINE are 1 minus the inner product or the cosine. */
  readonly metric: (typeof METRICS)[number];
  readonly m: number;
  readonly efConstruction: number;
  /** The index keeps a copy of each exact vector. Otherwise searches read it from the keyspace. */
  readonly storesVectors: boolean;
}

export function areEqual(a: VectorOptions, b: VectorOptions): boolean {
  return (
    a.algorithm === b.algorithm &&
    a.dimensions === b.dimensions &&
    a.metric === b.metric &&
    a.m === b.m &&
    a.efConstruction === b.efConstruction &&
    a.storesVectors === b.storesVectors
  );
}
