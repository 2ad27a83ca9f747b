/** Reads JSON values as documents. A path may select several values, or one array of them. */
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { JsonError } from '#storage/json/errors.ts';
import { Budget } from '#storage/json/limits.ts';
import { parsePath } from '#storage/json/path/parser.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { readElements, readNumber, readNumbers, readString } from '#storage/json/readers.ts';
import { CLOSE_ARRAY, COMMA, OPEN_ARRAY } from '#storage/json/text/scan.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { TYPE_JSON } from '#storage/keyspace/record.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { resultTooLarge } from '#engine/search/limits.ts';
import { FLOAT32 } from '#engine/search/schema/element-types.ts';
import type { Field, VectorField } from '#engine/search/schema/schema.ts';
import {
  type DocumentReader,
  IndexingError,
  IndexLimitError,
  MAX_INDEXED_BYTES,
  TOO_LARGE,
} from './document-reader.ts';

const MAX_CACHED_PATH_BYTES = 16_384;
/** The limits on the vectors of one field in one document. */
const MAX_VECTOR_TEXT_BYTES = 3 * 1024 * 1024;
const MAX_VECTORS = 1024;
/** Evaluating a path costs about as much as reading this many bytes. */
const PATH_COST_BYTES = 512;
// The first bytes of the JSON literals.
const NULL = 0x6e;
const TRUE = 0x74;
const FALSE = 0x66;
const INTEGER = /^-?\d+$/;

/** The work that paths may do on one document, apart from copying their matches. */
const MAX_PATH_WORK = 4 * 1024 * 1024;

/** Adds the work of a path to the reader's count. */
class CountingBudget extends Budget {
  readonly #reader: JsonReader;

  constructor(reader: JsonReader, maxBytes: number) {
    super(MAX_PATH_WORK + 2 * maxBytes - reader.bytesRead);
    this.#reader = reader;
  }

  override charge(units: number): void {
    this.#reader.bytesRead += units;
    super.charge(units);
  }
}

export class JsonReader implements DocumentReader {
  readonly type = TYPE_JSON;
  readonly fieldExpiryMs = Infinity;
  bytesRead = 0;
  readonly #keyspace: Keyspace;
  readonly #paths = new Map<string, Path>();
  #cachedPathBytes = 0;
  #record = 0;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  open(record: number): boolean {
    this.#record = record;
    this.bytesRead = 0;
    return true;
  }

  strings(field: Field): string[] | null {
    return this.#scalars(field, 'a string', (text) => {
      const isBoolean = text[0] === TRUE || text[0] === FALSE;
      return isBoolean && field.type === 'TAG' ? String(text[0] === TRUE) : readString(text);
    });
  }

  numbers(field: Field): number[] | null {
    return this.#scalars(field, 'a number', readNumber);
  }

  vectors(field: VectorField): Uint8Array[] {
    const { dimensions, elementType } = field;
    const texts = this.#valuesOf(field, MAX_VECTOR_TEXT_BYTES);
    if (texts.length > MAX_VECTORS)
      throw new IndexLimitError(field, `the document has more than ${MAX_VECTORS} vectors`);
    return texts.map((text) => {
      const vector = new Float32Array(dimensions);
      if (!readNumbers(text, vector))
        throw new IndexingError(field, `the value is not an array of ${dimensions} numbers`);
      return new Uint8Array(
        (elementType === FLOAT32 ? vector : vector.map((one) => elementType.round(one))).buffer,
      );
    });
  }

  loadMatches(identifier: string, maxBytes: number): Uint8Array | null {
    const texts = this.#loadedMatches(identifier, maxBytes);
    if (texts.length === 0) return null;
    const array = new ByteWriter(texts[0].length + 2);
    for (const [i, text] of texts.entries()) {
      array.uint8(i === 0 ? OPEN_ARRAY : COMMA);
      array.raw(text);
    }
    array.uint8(CLOSE_ARRAY);
    return array.written;
  }

  load(identifier: string, maxBytes: number): Uint8Array | null {
    const text = this.#loadedMatches(identifier, maxBytes).at(0) ?? null;
    if (text === null || identifier === '$') return text;
    if (text[0] === NULL) return null;
    if (text[0] === TRUE || text[0] === FALSE) return fromLatin1(text[0] === TRUE ? '1' : '0');
    const string = readString(text);
    return string === null ? text : fromLatin1(string);
  }

  loadOperand(identifier: string, maxBytes: number): string | number | null {
    const text = this.#loadedMatches(identifier, maxBytes).at(0) ?? null;
    if (text === null || text[0] === NULL) return null;
    if (text[0] === TRUE || text[0] === FALSE) return Number(text[0] === TRUE);
    const number = readNumber(text);
    if (number === null) return readString(text) ?? latin1(text);
    // Rounding would merge distinct 64-bit IDs.
    const isRounded = Math.abs(number) > Number.MAX_SAFE_INTEGER && INTEGER.test(latin1(text));
    return isRounded ? latin1(text) : number;
  }

  loadAll(maxBytes: number, visit: (name: string, value: Uint8Array) => void): void {
    for (const text of this.#loadedMatches('$', maxBytes)) visit('$', text);
  }

  #scalars<Scalar>(
    field: Field,
    expected: string,
    read: (text: Uint8Array) => Scalar | null,
  ): Scalar[] | null {
    const texts = this.#valuesOf(field, MAX_INDEXED_BYTES);
    const scalars: Scalar[] = [];
    for (const text of texts) {
      for (const element of readElements(text) ?? [text]) {
        const scalar = read(element);
        if (scalar !== null) scalars.push(scalar);
        else if (element[0] !== NULL)
          throw new IndexingError(field, `the value is not ${expected}`);
      }
    }
    return texts.length === 0 ? null : scalars;
  }

  /** Returns the matches of a field's path, other than null. */
  #valuesOf(field: Field, maxBytes: number): Uint8Array[] {
    try {
      const texts = this.#matches(field.identifier, maxBytes);
      if (texts === null) throw new IndexLimitError(field, TOO_LARGE);
      return texts.filter((text) => text[0] !== NULL);
    } catch (error) {
      throw error instanceof JsonError ? new IndexLimitError(field, error.message) : error;
    }
  }

  #loadedMatches(identifier: string, maxBytes: number): Uint8Array[] {
    try {
      const texts = this.#matches(identifier, maxBytes);
      if (texts === null) throw resultTooLarge();
      return texts;
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      // A name that is neither a field nor a path is simply absent.
      if (!identifier.startsWith('$')) return [];
      throw new SearchError(`ERR cannot load ${quoted(identifier)}: ${error.message}`);
    }
  }

  /** Returns null if the matches exceed `maxBytes`. */
  #matches(identifier: string, maxBytes: number): Uint8Array[] | null {
    const budget = new CountingBudget(this, maxBytes);
    const texts = this.#keyspace
      .apiOf(jsonType)
      .textsAt(this.#record, this.#pathOf(identifier), budget);
    const bytes = texts.reduce((sum, text) => sum + text.length, 0);
    this.bytesRead += PATH_COST_BYTES + bytes;
    return bytes > maxBytes ? null : texts;
  }

  #pathOf(identifier: string): Path {
    let path = this.#paths.get(identifier);
    if (path !== undefined) return path;
    if (this.#cachedPathBytes > MAX_CACHED_PATH_BYTES) {
      this.#paths.clear();
      this.#cachedPathBytes = 0;
    }
    path = parsePath(identifier);
    this.#paths.set(identifier, path);
    this.#cachedPathBytes += identifier.length;
    return path;
  }
}
