/** Defines how indexes and queries read a hash or a JSON document. */
import type { ValueType } from '#storage/keyspace/record.ts';
import { latin1 } from '#base/bytes.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Field, VectorField } from '#engine/search/schema/schema.ts';

/** The maximum size of the TEXT and TAG values of one document, which is indexed within one step. */
export const MAX_INDEXED_BYTES = 1024 * 1024;
/** The maximum size of a value that a FILTER reads, or that sets a property such as the language. */
export const MAX_SETTING_BYTES = 256 * 1024;
export const TOO_LARGE = `the indexed values of the document exceed ${MAX_INDEXED_BYTES} bytes`;

/** A value does not fit its field. As in RediSearch, the index then omits the document. */
export class IndexingError extends Error {
  constructor(field: Pick<Field, 'name'>, fault: string) {
    super(`cannot index field ${quoted(field.name)}: ${fault}`);
  }
}

/** A valid value exceeds a limit. The index keeps the document, and queries that depend on the value fail. */
export class IndexLimitError extends IndexingError {}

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
  /** Returns each vector as FLOAT32 elements, possibly unaligned. */
  vectors(field: VectorField): Uint8Array[];
  /** Returns a hash field or the first match of a JSON path, as a reply shows it. Throws if it exceeds `maxBytes`. */
  load(identifier: string, maxBytes: number): Uint8Array | null;
  /** Like {@link load}, but for expressions and sorting, in which a JSON number or Boolean is a number. */
  loadOperand(identifier: string, maxBytes: number): string | number | null;
  /** Like {@link load}, but returns all matches of a JSON path as one JSON array. */
  loadMatches(identifier: string, maxBytes: number): Uint8Array | null;
  /** Like {@link load}, for the whole document. */
  loadAll(maxBytes: number, visit: (name: string, value: Uint8Array) => void): void;
}

export function isFiniteVector(vector: Float32Array): boolean {
  for (let i = 0; i < vector.length; i++) if (!Number.isFinite(vector[i])) return false;
  return true;
}

/** Returns aligned and validated copies of the vectors in the open document. */
export function copyVectors(reader: DocumentReader, field: VectorField): Float32Array[] {
  const vectors = reader.vectors(field).map((bytes) => new Float32Array(bytes.slice().buffer));
  if (vectors.every(isFiniteVector)) return vectors;
  throw new IndexingError(
    field,
    'the vector contains NaN, infinity or a number beyond the range of its type',
  );
}

/** Returns a short value of the open document, such as its language; null if it is missing or too long. */
export function loadSetting(reader: DocumentReader, identifier: string | null): string | null {
  if (identifier === null) return null;
  try {
    const bytes = reader.load(identifier, MAX_SETTING_BYTES);
    return bytes === null ? null : latin1(bytes);
  } catch (error) {
    if (error instanceof SearchError) return null;
    throw error;
  }
}
