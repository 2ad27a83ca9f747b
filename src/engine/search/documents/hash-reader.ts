/** Reads hashes as documents. */
import { latin1, scratchLatin1 } from '#base/bytes.ts';
import { TYPE_HASH } from '#storage/keyspace/record.ts';
import type { Hashes } from '#storage/keyspace/types/hash/api.ts';
import { resultTooLarge } from '#engine/search/limits.ts';
import { FLOAT32, toFloat32 } from '#engine/search/schema/element-types.ts';
import type { Field, VectorField } from '#engine/search/schema/schema.ts';
import { MAX_NUMBER_BYTES, parseNumber } from '#engine/search/text/numbers.ts';
import {
  type DocumentReader,
  IndexingError,
  IndexLimitError,
  MAX_INDEXED_BYTES,
  TOO_LARGE,
} from './document-reader.ts';

/** A hash is loaded within one step. */
const MAX_LOADED_FIELDS = 16_384;

export class HashReader implements DocumentReader {
  readonly type = TYPE_HASH;
  fieldExpiryMs = Infinity;
  bytesRead = 0;
  readonly #hashes: Hashes;

  constructor(hashes: Hashes) {
    this.#hashes = hashes;
  }

  open(record: number): boolean {
    const hashes = this.#hashes;
    hashes.open(record);
    // The hash exists at least until its first field expires.
    const exists = !hashes.fieldsExpire || hashes.first();
    this.fieldExpiryMs = hashes.expiresAtMs || Infinity;
    this.bytesRead = 0;
    return exists;
  }

  strings(field: Field): string[] | null {
    const value = this.#find(field.identifier);
    if (value === null) return null;
    if (value.length > MAX_INDEXED_BYTES) throw new IndexLimitError(field, TOO_LARGE);
    return [latin1(value)];
  }

  numbers(field: Field): number[] | null {
    const value = this.#find(field.identifier);
    if (value === null) return null;
    const number = value.length > MAX_NUMBER_BYTES ? Number.NaN : parseNumber(latin1(value));
    if (Number.isNaN(number)) throw new IndexingError(field, 'the value is not a number');
    return [number];
  }

  vectors(field: VectorField): Uint8Array[] {
    const { identifier, dimensions, elementType } = field;
    const value = this.#find(identifier);
    if (value === null) return [];
    const expected = dimensions * elementType.bytes;
    if (value.length !== expected)
      throw new IndexingError(field, `the vector has ${value.length} bytes, expected ${expected}`);
    return [elementType === FLOAT32 ? value : new Uint8Array(toFloat32(elementType, value).buffer)];
  }

  load(identifier: string, maxBytes: number): Uint8Array | null {
    const value = this.#find(identifier);
    if (value !== null && value.length > maxBytes) throw resultTooLarge();
    return value;
  }

  loadOperand(identifier: string, maxBytes: number): string | null {
    const value = this.load(identifier, maxBytes);
    return value === null ? null : latin1(value);
  }

  loadMatches(identifier: string, maxBytes: number): Uint8Array | null {
    return this.load(identifier, maxBytes);
  }

  loadAll(maxBytes: number, visit: (name: string, value: Uint8Array) => void): void {
    const hashes = this.#hashes;
    const { field, value } = hashes;
    if (hashes.length > MAX_LOADED_FIELDS) throw resultTooLarge();
    let bytes = 0;
    for (let more = hashes.first(); more; more = hashes.next()) {
      bytes += field.length + value.length;
      if (bytes > maxBytes) throw resultTooLarge();
      visit(
        latin1(field.bytes, field.start, field.end),
        value.bytes.subarray(value.start, value.end),
      );
    }
    this.bytesRead += bytes;
  }

  #find(name: string): Uint8Array | null {
    const hashes = this.#hashes;
    this.bytesRead += name.length;
    if (!hashes.find(scratchLatin1(name), 0, name.length)) return null;
    const { value, expiresAtMs } = hashes;
    if (expiresAtMs !== 0) this.fieldExpiryMs = Math.min(this.fieldExpiryMs, expiresAtMs);
    this.bytesRead += value.length;
    return value.bytes.subarray(value.start, value.end);
  }
}
