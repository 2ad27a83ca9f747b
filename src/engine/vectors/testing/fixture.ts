/** A vector index together with a model of its content, and a generator of clustered vectors. */
import { Prng } from '#base/prng.ts';
import { complete } from '#base/steps.ts';
import type { VectorOptions } from '#engine/vectors/options.ts';
import type { VectorScope } from '#engine/vectors/search.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import type { VectorIndex } from '#engine/vectors/vector-index.ts';
import { testPlatform } from './platform.ts';

const DEFAULTS: VectorOptions = {
  algorithm: 'HNSW',
  dimensions: 45,
  metric: 'L2',
  m: 12,
  efConstruction: 60,
  storesVectors: false,
};
const CLUSTERS = 20;
const QUERIES = 30;

export class Fixture {
  readonly store: VectorStore;
  readonly index: VectorIndex;
  readonly model = new Map<number, Float32Array>();
  readonly random = new Prng(1);
  /** Applied to each generated vector. */
  transform = (vector: Float32Array): Float32Array => vector;
  readonly #options: VectorOptions;
  readonly #centers: readonly Float32Array[];

  constructor(options: Partial<VectorOptions> = {}, store = new VectorStore(testPlatform)) {
    this.#options = { ...DEFAULTS, ...options };
    this.store = store;
    this.index = store.open('1/0', this.#options);
    const origin = new Float32Array(this.#options.dimensions);
    this.#centers = Array.from({ length: CLUSTERS }, () => this.#near(origin));
  }

  vector(): Float32Array {
    return this.transform(this.#near(this.#centers[this.random.below(CLUSTERS)]));
  }

  set(doc: number, vector = this.vector()): void {
    if (this.index.set(doc, vector)) this.model.set(doc, vector);
    else this.model.delete(doc);
  }

  delete(doc: number): void {
    this.index.delete(doc);
    this.model.delete(doc);
  }

  /** Sets the documents below `count`, then does all background work that is possible. */
  fill(count: number): this {
    for (let doc = 0; doc < count; doc++) this.set(doc);
    this.settle();
    return this;
  }

  settle(): void {
    while (this.store.work());
  }

  scope(docs: readonly number[] | null = null): VectorScope {
    const filter = new Uint32Array((Math.max(0, ...(docs ?? [])) >>> 5) + 1);
    for (const doc of docs ?? []) filter[doc >>> 5] |= 1 << doc;
    const read = (doc: number): Uint8Array | null => {
      const vector = this.model.get(doc);
      return vector === undefined ? null : new Uint8Array(vector.buffer);
    };
    return { filter: docs === null ? null : filter, filterCount: docs?.length ?? 0, read };
  }

  nearest(query: Float32Array, k: number, docs: readonly number[] | null = null): number[] {
    return [...complete(this.index.nearest(query, k, 40, this.scope(docs))).docs];
  }

  /** Returns the model's documents in ascending order of distance. */
  ranking(query: Float32Array): { doc: number; distance: number }[] {
    return [...this.model]
      .map(([doc, vector]) => ({ doc, distance: distanceOf(this.#options, query, vector) }))
      .sort((a, b) => a.distance - b.distance);
  }

  /** Returns the fraction of the 10 nearest documents that searches find. */
  recall(docs: readonly number[] | null = null): number {
    const allowed = new Set(docs ?? this.model.keys());
    let hits = 0;
    for (let i = 0; i < QUERIES; i++) {
      const query = this.vector();
      const found = this.nearest(query, 10, docs);
      const expected = this.ranking(query).filter(({ doc }) => allowed.has(doc));
      hits += expected.slice(0, 10).filter(({ doc }) => found.includes(doc)).length;
    }
    return hits / (QUERIES * 10);
  }

  #near(center: Float32Array): Float32Array {
    return center.map((value) => value + this.random.uint32() / 2 ** 31 - 1);
  }
}

function distanceOf({ metric }: VectorOptions, a: Float32Array, b: Float32Array): number {
  if (metric === 'L2') return a.reduce((sum, value, i) => sum + (value - b[i]) ** 2, 0);
  return 1 - dot(a, b) / (metric === 'IP' ? 1 : Math.sqrt(dot(a, a) * dot(b, b)) || 1);
}

function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i];
  return sum;
}
