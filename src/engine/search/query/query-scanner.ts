/** Extends the scanner with the fields, parameters and size limits of a query. */
import { type Argument, stringOf } from '#engine/search/argument.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Field, IndexSchema } from '#engine/search/schema/schema.ts';
import { WORD_PATTERN, withoutEscapes } from '#engine/search/text/analysis.ts';
import { Scanner } from '#engine/search/text/scanner.ts';

const MAX_QUERY_BYTES = 256 * 1024;
const MAX_TERMS = 8192;
const NAME = new RegExp(WORD_PATTERN, 'y');
/** LangChain.js does not escape the punctuation in names such as `metadata.kind`. */
const PUNCTUATED_NAME = /\w+[.-][\w.-]*(?=:)/y;
const PARAMETER = /\$(\w+)/y;
const VALUE = /[^\t\n\r ,;=()[\]{}|]+/y;

export function findField(schema: IndexSchema, name: string): Field {
  const field = schema.fields.find((one) => one.name === name);
  if (field === undefined) throw new SearchError(`ERR Unknown field ${quoted(name)}`);
  return field;
}

export function requireType<Type extends Field['type']>(
  field: Field,
  type: Type,
): Extract<Field, { type: Type }> {
  if (field.type === type) return field as Extract<Field, { type: Type }>;
  throw new SearchError(
    `ERR field ${quoted(field.name)} is ${field.type}, expected a ${type} field`,
  );
}

export function requireFlag(field: Field, flag: string): void {
  if (field.flags.has(flag)) return;
  throw new SearchError(
    `ERR the query requires field ${quoted(field.name)} to be defined with ${flag}. Use \`${flag}\` in field creation`,
  );
}

export class QueryScanner extends Scanner {
  termCount = 0;
  readonly #schema: IndexSchema;
  readonly #parameters: ReadonlyMap<string, Argument>;
  #bytes = 0;

  constructor(text: string, schema: IndexSchema, parameters: ReadonlyMap<string, Argument>) {
    super(text);
    this.#schema = schema;
    this.#parameters = parameters;
    this.#countBytes(text.length);
  }

  name(): string {
    return withoutEscapes(this.require(NAME, 'a name')[0]);
  }

  field(): Field {
    return findField(this.#schema, this.match(PUNCTUATED_NAME)?.[0] ?? this.name());
  }

  /** Consumes `$name` and returns the parameter's value, or returns null if no parameter is next. */
  rawParameter(): Argument | null {
    const match = this.match(PARAMETER);
    return match === null ? null : this.#lookUp(match[1]);
  }

  parameterNamed(name: string): string {
    return stringOf(this.#lookUp(name));
  }

  parameter(): string | null {
    const value = this.rawParameter();
    return value === null ? null : stringOf(value);
  }

  /** Reads a parameter or a literal, such as a number. */
  value(): string {
    return this.parameter() ?? this.require(VALUE, 'a value')[0];
  }

  countTerms(count: number): void {
    this.termCount += count;
    if (this.termCount > MAX_TERMS)
      throw new SearchError(`ERR query has more than ${MAX_TERMS} terms and operators`);
  }

  #lookUp(name: string): Argument {
    const value = this.#parameters.get(name);
    if (value === undefined) throw new SearchError(`ERR No such parameter ${quoted(name)}`);
    this.#countBytes(value.length);
    return value;
  }

  #countBytes(count: number): void {
    this.#bytes += count;
    if (this.#bytes > MAX_QUERY_BYTES)
      throw new SearchError(`ERR query and its parameters exceed ${MAX_QUERY_BYTES} bytes`);
  }
}
