/**
 * Encodes a command once as a template whose placeholders are overwritten with a 12-digit number for each request.
 * `__rand_int__` is random, as in redis-benchmark. `__same_int__` is random but the same throughout one command, which
 * keeps keys in one slot. `__next_int__` counts up from 0. `__skew_int__` is in the lowest 5% of the range 19 times in
 * 20.
 */

const PLACEHOLDER = /__(?:rand|same|next|skew)_int__/g;
const DIGITS = 12;
const ZERO = 0x30;

interface Placeholder {
  readonly offset: number;
  readonly kind: 'rand' | 'same' | 'next' | 'skew';
}

/** An encoded command and the positions of its placeholders. */
export interface Template {
  readonly bytes: Uint8Array;
  readonly placeholders: readonly Placeholder[];
}

/** Arguments separated by single spaces, or an array if they contain spaces. Each character is one byte. */
export type Command = string | readonly string[];

/** Encodes a request as RESP. */
export function encode(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

export function compile(command: Command): Template {
  // Each placeholder is exactly as long as the 12 digits that replace it.
  const text = encode(typeof command === 'string' ? command.split(' ') : command);
  const placeholders = [...text.matchAll(PLACEHOLDER)].map(({ 0: match, index }): Placeholder => {
    return { offset: index, kind: match.slice(2, 6) as Placeholder['kind'] };
  });
  return { bytes: Buffer.from(text, 'latin1'), placeholders };
}

/** The source of numbers, shared by all connections of a generator. */
export class Numbers {
  readonly #range: number;
  #next = 0;
  #state: number;

  /** @param range the exclusive upper bound of random numbers. */
  constructor(range: number, seed: number) {
    this.#range = range;
    this.#state = seed | 1;
  }

  /** Returns a random number below the range. */
  random(): number {
    return this.below(this.#range);
  }

  skewed(): number {
    return this.below(this.below(20) === 0 ? this.#range : Math.ceil(this.#range / 20));
  }

  below(limit: number): number {
    let state = this.#state;
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    this.#state = state;
    return (state >>> 0) % limit;
  }

  next(): number {
    return this.#next++;
  }
}

/** The reusable buffer for one pipeline of a connection. */
export class Batch {
  readonly bytes: Uint8Array;
  /** The part of `bytes` to send. */
  whole: Uint8Array;
  readonly #variants: readonly Template[];
  readonly #trailer: Template | null;
  readonly #numbers: Numbers;
  readonly #pipeline: number;
  /** The variant and the start offset of each command. */
  readonly #chosen: Int32Array;
  readonly #starts: Int32Array;
  #laidOut = -1;

  /**
   * @param variants one of them is chosen at random for each command
   * @param trailer sent once at the end of each batch
   */
  constructor(
    variants: readonly Template[],
    trailer: Template | null,
    pipeline: number,
    numbers: Numbers,
  ) {
    this.#variants = variants;
    this.#trailer = trailer;
    this.#pipeline = pipeline;
    this.#chosen = new Int32Array(pipeline);
    this.#starts = new Int32Array(pipeline);
    this.#numbers = numbers;
    const longest = Math.max(...variants.map(({ bytes }) => bytes.length));
    this.bytes = new Uint8Array(longest * pipeline + (trailer?.bytes.length ?? 0));
    this.whole = this.bytes;
  }

  /** Writes new numbers into a batch of `commands` commands, at most the pipeline depth. */
  refresh(commands = this.#pipeline): void {
    // With a single variant, only the numbers change.
    if (this.#variants.length > 1 || commands !== this.#laidOut) this.#layOut(commands);
    for (let command = 0; command < commands; command++) {
      this.#fill(this.#variants[this.#chosen[command]].placeholders, this.#starts[command]);
    }
  }

  #layOut(commands: number): void {
    let at = 0;
    for (let command = 0; command < commands; command++) {
      const chosen = this.#variants.length === 1 ? 0 : this.#numbers.below(this.#variants.length);
      const { bytes } = this.#variants[chosen];
      this.#chosen[command] = chosen;
      this.#starts[command] = at;
      this.bytes.set(bytes, at);
      at += bytes.length;
    }
    if (this.#trailer !== null) {
      this.bytes.set(this.#trailer.bytes, at);
      at += this.#trailer.bytes.length;
    }
    if (at !== this.whole.length) this.whole = this.bytes.subarray(0, at);
    this.#laidOut = commands;
  }

  #fill(placeholders: readonly Placeholder[], start: number): void {
    if (placeholders.length === 0) return;
    const same = this.#numbers.random();
    for (const { offset, kind } of placeholders) {
      writeDigits(this.bytes, start + offset, kind === 'same' ? same : this.#draw(kind));
    }
  }

  #draw(kind: Placeholder['kind']): number {
    if (kind === 'rand') return this.#numbers.random();
    return kind === 'skew' ? this.#numbers.skewed() : this.#numbers.next();
  }
}

export function writeDigits(bytes: Uint8Array, offset: number, number: number): void {
  let rest = number;
  for (let at = offset + DIGITS - 1; at >= offset; at--) {
    const higher = (rest / 10) | 0;
    bytes[at] = ZERO + rest - higher * 10;
    rest = higher;
  }
}
