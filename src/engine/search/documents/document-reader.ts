/** Defines how indexes and queries read a hash or a JSON document. */
import type { ValueType } from '#storage/keyspace/record.ts';
import { quoted } from '#engine/search/errors.ts';
import type { Field, VectorField } from '#engine/search/schema/schema.ts';

/** The maximum size of the TEXT and TAG values of one document, which is indexed within one step. */
export const MAX_INDEXED_BYTES = 256 * 1024;
export const TOO_LARGE = `the indexed values of the document exceed ${MAX_INDEXED_BYTES} bytes`;

/** A value cannot be indexed, so the index omits its document. */
export class IndexingError extends Error {
  constructor(field: Field, fault: string) {
    super(`cannot index field ${quoted(field.name)}: ${fault}`);
  }
}

/**
 * The methods return null for a missing value. Those that take a field throw {@link IndexingError} if the value does
 * not fit it. Returned bytes are valid until the next call or keyspace change.
 */
export interface DocumentReader {
  readonly type: ValueType;
  /** The earliest expiry of the hash fields read since {@link open}; Infinity for none. */
  readonly fieldExpiryMs: number;
  /** The approximate number of bytes examined since {@link open}. */
  readonly bytesRead: number;
  /** Selects a record. Returns false if all its fields have expired. */
  open(record: number): boolean;
  strings(field: Field): string[] | null;
  numbers(field: Field): number[] | null;
  /** Returns FLOAT32 elements, possibly unaligned. */
  vector(field: VectorField): Uint8Array | null;
  /** Returns a hash field or the first match of a JSON path, as a reply shows it. Throws if it exceeds `maxBytes`. */
  load(identifier: string, maxBytes: number): Uint8Array | null;
  /** Like {@link load}, for the whole document. */
  loadAll(maxBytes: number, visit: (name: string, value: Uint8Array) => void): void;
}

export function isFiniteVector(vector: Float32Array): boolean {
  for (let i = 0; i < vector.length; i++) if (!Number.isFinite(vector[i])) return false;
  return true;
}

/** Returns an aligned and validated copy of a vector in the open document. */
export function copyVector(reader: DocumentReader, field: VectorField): Float32Array | null {
  const bytes = reader.vector(field);
  if (bytes === null) return null;
  const vector = new Float32Array(bytes.slice().buffer);
  if (isFiniteVector(vector)) return vector;
  throw new IndexingError(field, 'the vector contains NaN or infinity');
}
