/** Reads the arguments of a search command in order. Each method throws a {@link SearchError} on bad input. */
import { type Argument, stringOf } from './argument.ts';
import { quoted, SearchError } from './errors.ts';

export class ArgumentReader {
  readonly #args: readonly Argument[];
  #at: number;

  constructor(args: readonly Argument[], from = 0) {
    this.#args = args;
    this.#at = from;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#args.length;
  }

  /** Returns the argument at this offset from the next one, or '' if there is none. */
  peek(offset = 0): string {
    return stringOf(this.#args.at(this.#at + offset) ?? '');
  }

  /** Consumes the next argument if it is this uppercase keyword, in any case. */
  accept(keyword: string): boolean {
    const next = this.#args.at(this.#at);
    if (next?.length !== keyword.length || stringOf(next).toUpperCase() !== keyword) return false;
    this.#at++;
    return true;
  }

  /** @param option names the value in an error. */
  argument(option: string): Argument {
    if (this.isAtEnd) throw new SearchError(`ERR missing value for ${option}`);
    return this.#args[this.#at++];
  }

  string(option: string): string {
    return stringOf(this.argument(option));
  }

  oneOf<Keyword extends string>(option: string, keywords: readonly Keyword[]): Keyword {
    const keyword = keywords.find((one) => this.accept(one));
    if (keyword !== undefined) return keyword;
    throw invalid(option, this.string(option), keywords.join(' or '));
  }

  /** Like {@link oneOf}, for objects with uppercase names. */
  named<Choice extends { readonly name: string }>(
    option: string,
    choices: readonly Choice[],
  ): Choice {
    const names = choices.map(({ name }) => name);
    return choices[names.indexOf(this.oneOf(option, names))];
  }

  integer(option: string, min: number, max: number): number {
    const given = this.string(option);
    const value = /^-?\d{1,19}$/.test(given) ? Number(given) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw invalid(option, given, `an integer from ${min} to ${max}`);
  }

  number(option: string, min: number, max: number): number {
    const given = this.string(option);
    const value = /^[-+.\de]{1,64}$/i.test(given) ? Number(given) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw invalid(option, given, `a number from ${min} to ${max}`);
  }

  /** Reads a count and that many arguments. */
  list(option: string, maxCount: number): string[] {
    const length = this.integer(`the count of ${option}`, 0, maxCount);
    return Array.from({ length }, () => this.string(option));
  }

  /** Returns the error for the next argument, which no option matches. */
  unexpected(): SearchError {
    return new SearchError(`ERR unknown or unsupported argument ${quoted(this.peek())}`);
  }
}

function invalid(option: string, given: string, expected: string): SearchError {
  return new SearchError(`ERR invalid value ${quoted(given)} for ${option}: expected ${expected}`);
}
