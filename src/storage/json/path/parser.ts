/** Parses JSONPath (`$.a[0]`) and the legacy syntax (`.a[0]`, `a[0]`, `.`). */
import { fromLatin1 } from '#base/bytes.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { Budget, checkLimit } from '#storage/json/limits.ts';
import { parseJson } from '#storage/json/text/compact.ts';
import { quote } from '#storage/json/text/strings.ts';
import {
  type Condition,
  type Operand,
  OPERATORS,
  type Path,
  type Segment,
  type Selector,
} from './syntax.ts';

const MAX_PATH_BYTES = 128 * 1024;
const MAX_NESTED_CONDITIONS = 32;
/** Each filter can descend through the whole document again, which takes stack. */
const MAX_NESTED_FILTERS = 3;

const SPACES = /[ \t\r\n]*/y;
const INTEGER = /[-+]?\d+/y;
const NAME = /[^.[\]*'"]+/y;
const NAME_IN_FILTER = /[^.[\]*'" \t\r\n()<>=!&|,]+/y;
/** A name that needs neither escapes nor validation. */
const PLAIN_NAME = /^[\w:-]+$/;
const UNQUOTED_LITERAL = /true|false|null|-?\d[\d.eE+-]*/y;
const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/sy;
const JSON_ESCAPE = /^\\["\\/bfnrtu]$/;
/** The start of a function call or of arithmetic. Other punctuation, as in `price(usd)`, is part of a name. */
const EXPRESSION = /\(\s*(?:\)|[$@]|$)|^(?:append|concat|index)\(|\s[-+/%]\s+(?:\d+|\$)$/;

/** The dialect of a JSON command. Paths of search indexes have none, because stored schemas must stay valid. */
type Dialect = 'redis' | 'valkey' | null;

export function checkPathLength(bytes: number): void {
  checkLimit('the length of the path', bytes, MAX_PATH_BYTES);
}

/** @param text the bytes of the path as a Latin-1 string. */
export function parsePath(text: string, dialect: Dialect = null): Path {
  checkPathLength(text.length);
  return new PathParser(text, dialect).parse();
}

/** Converts a string in single or double quotes to JSON. Unknown escapes, such as `\d`, keep their backslash. */
function asJsonString(quoted: string): string {
  const inner = quoted.slice(1, -1).replaceAll(/\\.|"/gs, (found) => {
    if (found === "\\'") return "'";
    return JSON_ESCAPE.test(found) ? found : `\\${found}`;
  });
  return `"${inner}"`;
}

/** A recursive filter has tested each scalar as a child already. Commands require that no segment matches the root. */
function asInValkey(segment: Segment, at: number): Segment {
  return at === 0 || segment.isRecursive ? segment : { ...segment, testsScalars: true };
}

class PathParser {
  readonly #text: string;
  readonly #dialect: Dialect;
  #at = 0;
  #conditions = 0;
  #filters = 0;

  constructor(text: string, dialect: Dialect) {
    this.#text = text;
    this.#dialect = dialect;
  }

  parse(): Path {
    const text = this.#text;
    if (text === '.') return { isLegacy: true, segments: [] };
    const isLegacy = !this.#accept('$');
    const startsWithName = isLegacy && text[0] !== '.' && text[0] !== '[';
    const first = startsWithName ? [{ isRecursive: false, selectors: [this.#shorthand()] }] : [];
    const segments = [...first, ...this.#segments()];
    if (this.#at < text.length) this.#fail("expected '.' or '['");
    return { isLegacy, segments: this.#dialect === 'valkey' ? segments.map(asInValkey) : segments };
  }

  #segments(): Segment[] {
    const segments: Segment[] = [];
    for (;;) {
      const hasDot = this.#accept('.');
      const isRecursive = hasDot && this.#accept('.');
      if (this.#accept('[')) segments.push({ isRecursive, selectors: this.#union() });
      else if (hasDot) segments.push({ isRecursive, selectors: [this.#shorthand()] });
      else return segments;
    }
  }

  #shorthand(): Selector {
    if (this.#accept('*')) return { type: 'wildcard' };
    const name = this.#match(this.#filters > 0 ? NAME_IN_FILTER : NAME);
    if (name === null) this.#fail('expected a member name');
    if (PLAIN_NAME.test(name)) return { type: 'name', name: fromLatin1(`"${name}"`) };
    if (this.#dialect !== null && EXPRESSION.test(name))
      this.#fail("functions and arithmetic are not supported; write a member name as ['name']");
    return { type: 'name', name: this.#compact(quote(fromLatin1(name))) };
  }

  #union(): Selector[] {
    const selectors = [this.#selector()];
    while (this.#token(',')) selectors.push(this.#selector());
    this.#expect(']');
    return selectors;
  }

  #selector(): Selector {
    if (this.#token('*')) return { type: 'wildcard' };
    if (this.#token('?')) return this.#filter();
    const name = this.#string();
    if (name !== null) return { type: 'name', name };
    const start = this.#integer();
    if (!this.#token(':')) {
      return { type: 'index', index: start ?? this.#fail('expected an index or a quoted name') };
    }
    const end = this.#integer();
    const step = (this.#token(':') ? this.#integer() : null) ?? 1;
    if (step === 0) this.#fail('the step of a slice must not be 0');
    return { type: 'slice', start, end, step };
  }

  #filter(): Selector {
    checkLimit('the nesting depth of filters', ++this.#filters, MAX_NESTED_FILTERS);
    const condition = this.#or();
    this.#filters--;
    return { type: 'filter', condition };
  }

  #or(): Condition {
    const conditions = [this.#and()];
    while (this.#token('||')) conditions.push(this.#and());
    return conditions.length === 1 ? conditions[0] : { type: 'or', conditions };
  }

  #and(): Condition {
    const conditions = [this.#unary()];
    while (this.#token('&&')) conditions.push(this.#unary());
    return conditions.length === 1 ? conditions[0] : { type: 'and', conditions };
  }

  #unary(): Condition {
    checkLimit('the nesting depth of conditions', ++this.#conditions, MAX_NESTED_CONDITIONS);
    const condition: Condition = this.#token('!')
      ? { type: 'not', condition: this.#unary() }
      : this.#primary();
    this.#conditions--;
    return condition;
  }

  #primary(): Condition {
    if (this.#token('(')) {
      const condition = this.#or();
      this.#expect(')');
      return condition;
    }
    const left = this.#operand();
    const operator = OPERATORS.find((candidate) => this.#token(candidate));
    if (operator !== undefined)
      return { type: 'comparison', operator, left, right: this.#operand() };
    if (left.type === 'literal') this.#fail('expected a comparison operator');
    return { type: 'exists', operand: left };
  }

  #operand(): Operand {
    if (this.#token('@')) return { type: 'current', segments: this.#segments() };
    if (this.#token('$')) return { type: 'root', segments: this.#segments() };
    const unquoted = this.#match(UNQUOTED_LITERAL);
    const text = unquoted === null ? this.#string() : this.#compact(fromLatin1(unquoted));
    return { type: 'literal', text: text ?? this.#fail("expected '@', '$' or a literal") };
  }

  #string(): Uint8Array | null {
    const quoted = this.#match(STRING);
    return quoted === null ? null : this.#compact(fromLatin1(asJsonString(quoted)));
  }

  #compact(json: Uint8Array): Uint8Array {
    try {
      // Paths can be long-lived, so they must not retain a shared buffer.
      return parseJson(json, new Budget()).text.slice();
    } catch (error) {
      if (error instanceof JsonError) this.#fail('invalid name, string or number');
      throw error;
    }
  }

  #integer(): number | null {
    this.#match(SPACES);
    const digits = this.#match(INTEGER);
    return digits === null ? null : Number(digits);
  }

  #match(pattern: RegExp): string | null {
    const start = this.#at;
    pattern.lastIndex = start;
    if (!pattern.test(this.#text)) return null;
    this.#at = pattern.lastIndex;
    return this.#text.slice(start, this.#at);
  }

  #accept(word: string): boolean {
    if (!this.#text.startsWith(word, this.#at)) return false;
    this.#at += word.length;
    return true;
  }

  /** Skips whitespace, and then `word` if it follows. */
  #token(word: string): boolean {
    this.#match(SPACES);
    return this.#accept(word);
  }

  #expect(word: string): void {
    if (!this.#token(word)) this.#fail(`expected '${word}'`);
  }

  #fail(fault: string): never {
    throw new JsonError(JSON_ERRORS.path(fault, this.#at));
  }
}
