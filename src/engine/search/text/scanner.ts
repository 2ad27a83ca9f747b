/** Reads the tokens of a query or an expression. */
import { quoted, SearchError } from '#engine/search/errors.ts';

const MAX_DEPTH = 128;

export class Scanner {
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips whitespace and returns the next character, or '' at the end. */
  peek(): string {
    while (this.#at < this.#text.length && this.#text.charCodeAt(this.#at) <= 0x20) this.#at++;
    return this.#text.charAt(this.#at);
  }

  sees(token: string): boolean {
    this.peek();
    return this.#text.startsWith(token, this.#at);
  }

  /** Tests a sticky pattern without consuming its match. */
  seesMatch(pattern: RegExp): boolean {
    this.peek();
    pattern.lastIndex = this.#at;
    return pattern.test(this.#text);
  }

  accept(token: string): boolean {
    const isNext = this.sees(token);
    if (isNext) this.#at += token.length;
    return isNext;
  }

  expect(token: string): void {
    if (!this.accept(token)) throw this.error(`expected '${token}'`);
  }

  expectEnd(): void {
    if (this.peek() !== '') throw this.error('unexpected text');
  }

  /** Consumes a match of a sticky pattern. */
  match(pattern: RegExp): RegExpExecArray | null {
    this.peek();
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match !== null) this.#at = pattern.lastIndex;
    return match;
  }

  require(pattern: RegExp, description: string): RegExpExecArray {
    const match = this.match(pattern);
    if (match === null) throw this.error(`expected ${description}`);
    return match;
  }

  /** Runs a recursive rule, and limits the depth of the recursion. */
  nested<Result>(parse: () => Result): Result {
    if (++this.#depth > MAX_DEPTH) throw this.error(`more than ${MAX_DEPTH} levels of nesting`);
    const result = parse();
    this.#depth--;
    return result;
  }

  error(fault: string): SearchError {
    const near = quoted(this.#text.slice(this.#at, this.#at + 16));
    return new SearchError(`ERR Syntax error at offset ${this.#at} near ${near}: ${fault}`);
  }
}
