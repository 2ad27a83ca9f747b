/** Evaluates the FILTER expression of FT.CREATE, which decides whether a key is a document of the index. */
import { type Expression, parseExpression } from '#engine/search/aggregate/expression.ts';
import { isTrue } from '#engine/search/aggregate/functions.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import { parseNumber } from '#engine/search/text/numbers.ts';
import {
  type DocumentReader,
  IndexingError,
  IndexLimitError,
  MAX_SETTING_BYTES,
} from './document-reader.ts';

const KEY = '__key';
const MAX_PROPERTIES = 16;

export class DocumentFilter {
  readonly text: string;
  readonly #expression: Expression;
  /** The hash field or JSON path of each column. */
  readonly #identifiers: string[] = [];
  /** The identifiers of the NUMERIC fields. */
  readonly #numeric: ReadonlySet<string>;

  /** Throws a {@link SearchError} if the expression is invalid. */
  constructor(text: string, fields: readonly Field[]) {
    const identifiers = this.#identifiers;
    const columnOf = (name: string): number => {
      const identifier = fields.find((field) => field.name === name)?.identifier ?? name;
      if (!identifiers.includes(identifier) && identifiers.push(identifier) > MAX_PROPERTIES)
        throw new SearchError(
          `ERR the FILTER of an index can read at most ${MAX_PROPERTIES} fields`,
        );
      return identifiers.indexOf(identifier);
    };
    this.text = text;
    this.#numeric = new Set(
      fields.filter(({ type }) => type === 'NUMERIC').map(({ identifier }) => identifier),
    );
    this.#expression = parseExpression(text, { parameters: new Map(), columnOf });
  }

  /** Tests the open document. Throws {@link IndexingError} if the expression fails. */
  accepts(reader: DocumentReader, key: () => string): boolean {
    let Failure = IndexLimitError;
    try {
      const row = this.#identifiers.map((identifier) => {
        if (identifier === KEY) return key();
        const value = reader.loadOperand(identifier, MAX_SETTING_BYTES);
        if (typeof value !== 'string' || !this.#numeric.has(identifier)) return value;
        const number = parseNumber(value);
        return Number.isNaN(number) ? value : number;
      });
      Failure = IndexingError;
      return isTrue(this.#expression(row, { bytes: 0 }));
    } catch (error) {
      throw error instanceof SearchError ? new Failure({ name: 'FILTER' }, error.message) : error;
    }
  }
}
