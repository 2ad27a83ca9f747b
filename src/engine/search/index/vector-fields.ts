/** Groups the vector indexes of the VECTOR fields of one index. */
import { IndexingError } from '#engine/search/documents/document-reader.ts';
import type { IndexSchema, VectorField } from '#engine/search/schema/schema.ts';
import type { Share } from '#engine/vectors/graph.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { VectorIndex } from '#engine/vectors/vector-index.ts';
import { FieldVectors, MultiValueVectors } from './field-vectors.ts';

export class VectorFields {
  readonly indexes: readonly VectorIndex[];
  readonly #fields: readonly VectorField[];
  readonly #vectors: readonly FieldVectors[];

  constructor(indexId: number, schema: IndexSchema, store: VectorStore) {
    const storesVectors = schema.keyType === 'JSON';
    this.#fields = schema.fields.filter((field) => field.type === 'VECTOR');
    this.indexes = this.#fields.map(
      ({ number, algorithm, dimensions, metric, m, efConstruction }) =>
        store.open(`${indexId}/${number}`, {
          algorithm,
          dimensions,
          metric,
          m,
          efConstruction,
          storesVectors,
        }),
    );
    this.#vectors = this.indexes.map((index, i) =>
      this.#fields[i].isMultiValue ? new MultiValueVectors(index) : new FieldVectors(index),
    );
  }

  get memoryBytes(): number {
    let bytes = 0;
    for (const vectors of this.#vectors) bytes += vectors.memoryBytes;
    return bytes;
  }

  /** @param shares one for each of {@link indexes}. */
  bytesOf(doc: number, shares: readonly Share[]): number {
    return this.#vectors.reduce((sum, vectors, i) => sum + vectors.bytesOf(doc, shares[i]), 0);
  }

  get unusedBytes(): number {
    return this.indexes.reduce((sum, { graph }) => sum + (graph?.unusedBytes ?? 0), 0);
  }

  of(field: VectorField): FieldVectors {
    return this.#vectors[this.#fields.findIndex(({ number }) => number === field.number)];
  }

  /** @param vectors by field number. */
  set(doc: number, vectors: readonly (readonly Float32Array[])[]): void {
    for (const [i, field] of this.#fields.entries()) {
      if (!this.#vectors[i].set(doc, vectors[field.number]))
        throw new IndexingError(field, 'the vector index is out of memory');
    }
  }

  delete(doc: number): void {
    for (const vectors of this.#vectors) vectors.set(doc, []);
  }
}
