/** Compiles an APPLY or FILTER expression into a function of a row, by precedence climbing. */
import { type Argument, stringOf } from '#engine/search/argument.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { sizeOf, toNumber, type Value } from '#engine/search/results/values.ts';
import { WORD_PATTERN, withoutEscapes } from '#engine/search/text/analysis.ts';
import { parseNumber } from '#engine/search/text/numbers.ts';
import { Scanner } from '#engine/search/text/scanner.ts';
import { FUNCTIONS, isTrue, OPERATORS, type Operation } from './functions.ts';

/** Counts the bytes of all operands for one row, which bounds the time and the memory of its expressions. */
export interface Meter {
  bytes: number;
}

export type Expression = (row: readonly Value[], meter: Meter) => Value;

export interface ExpressionScope {
  readonly parameters: ReadonlyMap<string, Argument>;
  /** Returns the position of a property in a row. Throws if there is none. */
  columnOf(name: string): number;
  /** Returns the position of the words that the query has matched. Absent if there is no query. */
  matchedWordsColumn?(): number;
}

const MAX_EXPRESSION_BYTES = 16_384;
const MAX_MATCHED_TERMS = 100;
const MAX_OPERANDS = 512;
const MAX_OPERAND_BYTES = 1024 * 1024;
/** The left-associative operators, from the lowest precedence to the highest. */
const LEVELS = [/\|\|/y, /&&/y, /[=!]=|[<>]=?/y, /[-+]/y, /[*/%]/y];
const NUMBER = /(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|inf\b/iy;
const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/sy;
const NAME = new RegExp(WORD_PATTERN, 'y');

export function parseExpression(text: string, scope: ExpressionScope): Expression {
  if (text.length > MAX_EXPRESSION_BYTES)
    throw new SearchError(`ERR expression exceeds ${MAX_EXPRESSION_BYTES} bytes`);
  const scanner = new Scanner(text);
  const expression = new ExpressionParser(scanner, scope).binary(0);
  scanner.expectEnd();
  return expression;
}

function constant(value: Value): Expression {
  return () => value;
}

function call(operation: Operation, operands: readonly Expression[]): Expression {
  return (row, meter) => {
    const values = operands.map((operand) => operand(row, meter));
    meter.bytes += sizeOf(values);
    if (meter.bytes <= MAX_OPERAND_BYTES) return operation(...values);
    throw new SearchError(
      `ERR expressions process more than ${MAX_OPERAND_BYTES} bytes for one row`,
    );
  };
}

function operate(operator: string, left: Expression, right: Expression): Expression {
  if (operator in OPERATORS) return call(OPERATORS[operator], [left, right]);
  const shortCircuit = operator === '||';
  return (row, meter) => {
    meter.bytes += 8;
    return Number(
      isTrue(left(row, meter)) === shortCircuit ? shortCircuit : isTrue(right(row, meter)),
    );
  };
}

class ExpressionParser {
  readonly #scanner: Scanner;
  readonly #scope: ExpressionScope;
  #operands = 0;

  constructor(scanner: Scanner, scope: ExpressionScope) {
    this.#scanner = scanner;
    this.#scope = scope;
  }

  binary(level: number): Expression {
    if (level === LEVELS.length) return this.#operand();
    let left = this.binary(level + 1);
    for (;;) {
      const operator = this.#scanner.match(LEVELS[level]);
      if (operator === null) return left;
      left = operate(operator[0], left, this.binary(level + 1));
    }
  }

  #operand(): Expression {
    if (++this.#operands > MAX_OPERANDS)
      throw this.#scanner.error(`more than ${MAX_OPERANDS} operands`);
    return this.#scanner.nested(() => this.#unary());
  }

  #unary(): Expression {
    const scanner = this.#scanner;
    if (scanner.accept('!')) return call((value) => Number(!isTrue(value)), [this.#operand()]);
    const sign = scanner.match(/[-+]/y);
    if (sign !== null) return operate(sign[0], constant(0), this.#operand());
    const base = this.#atom();
    return scanner.accept('^') ? operate('^', base, this.#operand()) : base;
  }

  #atom(): Expression {
    const scanner = this.#scanner;
    if (scanner.accept('(')) {
      const inner = this.binary(0);
      scanner.expect(')');
      return inner;
    }
    if (scanner.accept('@')) {
      const column = this.#scope.columnOf(this.#name());
      return (row) => row[column] ?? null;
    }
    if (scanner.accept('$')) return this.#parameter(this.#name());
    const number = scanner.match(NUMBER);
    if (number !== null) return constant(parseNumber(number[0]));
    const string = scanner.match(STRING);
    if (string !== null) return constant(withoutEscapes(string[0].slice(1, -1)));
    return scanner.match(/null\b/iy) === null ? this.#function(this.#name()) : constant(null);
  }

  #name(): string {
    return withoutEscapes(this.#scanner.require(NAME, 'an operand')[0]);
  }

  #parameter(name: string): Expression {
    const value = this.#scope.parameters.get(name);
    if (value === undefined) throw new SearchError(`ERR No such parameter ${quoted(name)}`);
    return constant(stringOf(value));
  }

  /** Parses `(max)` or `()`. */
  #matchedTerms(): Expression {
    const scanner = this.#scanner;
    const column = this.#scope.matchedWordsColumn?.();
    if (column === undefined) throw scanner.error('matched_terms() needs a query');
    scanner.expect('(');
    const max = scanner.sees(')') ? constant(MAX_MATCHED_TERMS) : this.binary(0);
    scanner.expect(')');
    const firstWords: Operation = (words, count) =>
      Array.isArray(words) && words.length > 0
        ? (words as Value[]).slice(0, toNumber(count) || MAX_MATCHED_TERMS)
        : null;
    return call(firstWords, [(row) => row[column], max]);
  }

  #function(name: string): Expression {
    const scanner = this.#scanner;
    if (name.toLowerCase() === 'matched_terms') return this.#matchedTerms();
    const definition = FUNCTIONS.get(name.toLowerCase());
    if (definition === undefined)
      throw new SearchError(`ERR unknown or unsupported function ${quoted(name)}`);
    scanner.expect('(');
    const operands = [this.binary(0)];
    while (scanner.accept(',')) operands.push(this.binary(0));
    scanner.expect(')');
    if (operands.length < definition.minArguments || operands.length > definition.maxArguments) {
      throw new SearchError(`ERR wrong number of arguments for function ${quoted(name)}`);
    }
    return call(definition.apply, operands);
  }
}
