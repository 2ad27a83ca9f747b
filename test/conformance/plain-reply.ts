/** Parses RESP3 replies into JavaScript values, so that maps and sets can be compared regardless of order. */

/** A parsed reply. A map becomes an object, and a set becomes `{ set }` with its members sorted. */
export type Plain = string | number | null | readonly Plain[] | { readonly [name: string]: Plain };

/** Parses one complete reply. Errors and simple strings keep their leading type byte. */
export function readPlain(reply: string): Plain {
  return new Reader(reply).next();
}

/** Returns a string unchanged, and any other value as JSON. */
export function textOf(value: Plain): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

class Reader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  next(): Plain {
    const lineEnd = this.#text.indexOf('\r\n', this.#at);
    const line = this.#text.slice(this.#at, lineEnd);
    const count = Number(line.slice(1));
    this.#at = lineEnd + 2;
    switch (line[0]) {
      case '_':
        return null;
      case ':':
        return count;
      case '$':
        return count < 0 ? null : this.#bulk(count);
      case '*':
        if (count < 0) return null;
        return Array.from({ length: count }, () => this.next());
      case '~':
        return { set: Array.from({ length: count }, () => JSON.stringify(this.next())).sort() };
      case '%':
        return Object.fromEntries(
          Array.from({ length: count }, () => [textOf(this.next()), this.next()]),
        );
      default:
        return line;
    }
  }

  #bulk(length: number): string {
    const start = this.#at;
    this.#at += length + 2;
    return this.#text.slice(start, start + length);
  }
}
