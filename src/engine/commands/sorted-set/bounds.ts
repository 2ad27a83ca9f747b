/**
 * Parses the bounds of a score range (`5`, `(5`, `-inf`) or a lexicographic range (`[a`, `(a`, `-`, `+`) and converts
 * them to ranks. The rank range is half-open, from {@link Bounds.first} to {@link Bounds.endRank}. The end may be below
 * the start if the range is empty.
 */
import { compareBytes } from '#base/bytes.ts';
import type { SortedSets } from '#storage/keyspace/types/sorted-set/api.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { parseShortDecimal } from '#protocol/resp/double.ts';
import { parseAnyDouble } from '#protocol/resp/number.ts';

const ROUND = 0x28;
const SQUARE = 0x5b;
const MINUS = 0x2d;
const PLUS = 0x2b;
const NUL = 0;

export interface Bounds {
  /** Parses the bounds from two arguments. Returns false if either is malformed. */
  read(args: Arguments, minimumAt: number, maximumAt: number): boolean;
  /** Returns the rank of the first member in range, in the most recently found sorted set. */
  first(sortedSets: SortedSets): number;
  /** Returns the rank after the last member in range. */
  endRank(sortedSets: SortedSets): number;
  /**
   * Returns false if the members below, in and above the range are mixed. Redis leaves the result unspecified then, and
   * the ranks may include members outside the range.
   */
  isWellDefined(sortedSets: SortedSets): boolean;
  /** Returns the end of the longest run of ranks from `first`, and before `end`, whose members are in range. */
  endOfRun(sortedSets: SortedSets, first: number, end: number): number;
}

export class ScoreBounds implements Bounds {
  #minimum = 0;
  #maximum = 0;
  #withMinimum = true;
  #withMaximum = true;

  read(args: Arguments, minimumAt: number, maximumAt: number): boolean {
    this.#withMinimum = !startsWith(args, minimumAt, ROUND);
    this.#withMaximum = !startsWith(args, maximumAt, ROUND);
    this.#minimum = readBound(args, minimumAt, !this.#withMinimum);
    this.#maximum = readBound(args, maximumAt, !this.#withMaximum);
    return !Number.isNaN(this.#minimum) && !Number.isNaN(this.#maximum);
  }

  first(sortedSets: SortedSets): number {
    return sortedSets.countBelow(this.#minimum, !this.#withMinimum);
  }

  endRank(sortedSets: SortedSets): number {
    return sortedSets.countBelow(this.#maximum, this.#withMaximum);
  }

  isWellDefined(): boolean {
    return true;
  }

  endOfRun(_sortedSets: SortedSets, _first: number, end: number): number {
    return end;
  }
}

/**
 * Parses a score bound as Redis does, with strtod: leading whitespace is allowed, and an empty string means 0. Returns
 * NaN if it is invalid.
 */
function readBound(args: Arguments, i: number, exclusive: boolean): number {
  const start = exclusive ? args.start(i) + 1 : args.start(i);
  const quick = parseShortDecimal(args.bytes, start, args.end(i));
  if (!Number.isNaN(quick)) return quick;
  const text = args.latin1(i).slice(exclusive ? 1 : 0);
  const whole = text.split('\0', 1)[0];
  return whole === '' ? 0 : parseAnyDouble(whole.replace(/^[ \t\n\v\f\r]+/, ''));
}

type MemberBound = 'lowest' | 'highest' | 'inclusive' | 'exclusive';

export class MemberBounds implements Bounds {
  #bytes: Uint8Array = new Uint8Array(0);
  #minimum: MemberBound = 'lowest';
  #minimumStart = 0;
  #minimumEnd = 0;
  #maximum: MemberBound = 'highest';
  #maximumStart = 0;
  #maximumEnd = 0;

  read(args: Arguments, minimumAt: number, maximumAt: number): boolean {
    const minimum = memberBound(args, minimumAt);
    const maximum = memberBound(args, maximumAt);
    if (minimum === null || maximum === null) return false;
    this.#bytes = args.bytes;
    this.#minimum = minimum;
    this.#minimumStart = args.start(minimumAt) + 1;
    this.#minimumEnd = args.end(minimumAt);
    this.#maximum = maximum;
    this.#maximumStart = args.start(maximumAt) + 1;
    this.#maximumEnd = args.end(maximumAt);
    return true;
  }

  first(sortedSets: SortedSets): number {
    if (this.#minimum === 'lowest') return 0;
    if (this.#minimum === 'highest') return sortedSets.size;
    const exclusive = this.#minimum === 'exclusive';
    const start = this.#minimumStart;
    return sortedSets.countBelowMember(this.#bytes, start, this.#minimumEnd, exclusive);
  }

  endRank(sortedSets: SortedSets): number {
    if (this.#maximum === 'lowest') return 0;
    if (this.#maximum === 'highest') return sortedSets.size;
    const inclusive = this.#maximum === 'inclusive';
    const start = this.#maximumStart;
    return sortedSets.countBelowMember(this.#bytes, start, this.#maximumEnd, inclusive);
  }

  isWellDefined(sortedSets: SortedSets): boolean {
    if (hasOneScore(sortedSets)) return true;
    let highestSide = -1;
    for (let has = sortedSets.seek(0); has; has = sortedSets.next()) {
      const side = this.#sideOf(sortedSets);
      if (side < highestSide) return false;
      highestSide = side;
    }
    return true;
  }

  endOfRun(sortedSets: SortedSets, first: number, end: number): number {
    if (first >= end || hasOneScore(sortedSets)) return end;
    let rank = first;
    sortedSets.seek(first);
    for (; rank < end && this.#sideOf(sortedSets) === 0; rank++) sortedSets.next();
    return rank;
  }

  /** Returns -1, 0 or 1 if the current member is below, in or above the range. */
  #sideOf({ member }: SortedSets): number {
    const low = this.#compare(member, this.#minimum, this.#minimumStart, this.#minimumEnd);
    if (low < 0 || (low === 0 && this.#minimum === 'exclusive')) return -1;
    const high = this.#compare(member, this.#maximum, this.#maximumStart, this.#maximumEnd);
    return high > 0 || (high === 0 && this.#maximum === 'exclusive') ? 1 : 0;
  }

  #compare(member: SortedSets['member'], bound: MemberBound, start: number, end: number): number {
    if (bound === 'lowest') return 1;
    if (bound === 'highest') return -1;
    return compareBytes(member.bytes, member.start, member.end, this.#bytes, start, end);
  }
}

function hasOneScore(sortedSets: SortedSets): boolean {
  sortedSets.seek(0);
  const lowest = sortedSets.score;
  sortedSets.seek(sortedSets.size - 1);
  return sortedSets.score === lowest;
}

function memberBound(args: Arguments, i: number): MemberBound | null {
  if (args.length(i) === 0) return null;
  const start = args.start(i);
  const first = args.bytes[start];
  if (first === SQUARE) return 'inclusive';
  if (first === ROUND) return 'exclusive';
  // Redis treats the argument as a NUL-terminated string.
  if (args.length(i) > 1 && args.bytes[start + 1] !== NUL) return null;
  if (first === MINUS) return 'lowest';
  return first === PLUS ? 'highest' : null;
}

function startsWith(args: Arguments, i: number, byte: number): boolean {
  return args.length(i) > 0 && args.bytes[args.start(i)] === byte;
}
