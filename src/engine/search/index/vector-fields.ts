/** Groups the vector indexes of the VECTOR fields of one index. */
import { IndexingError } from '#engine/search/documents/document-reader.ts';
import type { IndexSchema, VectorField } from '#engine/search/schema/schema.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { VectorIndex } from '#engine/vectors/vector-index.ts';

export class VectorFields {
  readonly indexes: readonly VectorIndex[];
  readonly #fields: readonly VectorField[];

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
  }

  get memoryBytes(): number {
    let bytes = 0;
    for (const index of this.indexes) bytes += index.memoryBytes;
    return bytes;
  }

  get unusedBytes(): number {
    return this.indexes.reduce((sum, { graph }) => sum + (graph?.unusedBytes ?? 0), 0);
  }

  of(field: VectorField): VectorIndex {
    return this.indexes[this.#fields.findIndex(({ number }) => number === field.number)];
  }

  /** @param vectors by field number. */
  set(doc: number, vectors: readonly (Float32Array | null)[]): void {
    for (const [i, field] of this.#fields.entries()) {
      const vector = vectors[field.number];
      if (vector === null) this.indexes[i].delete(doc);
      else if (!this.indexes[i].set(doc, vector))
        throw new IndexingError(field, 'the vector index is out of memory');
    }
  }

  delete(doc: number): void {
    for (const index of this.indexes) index.delete(doc);
  }
}
