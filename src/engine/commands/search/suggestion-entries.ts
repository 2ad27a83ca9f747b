/**
 * Stores a dictionary of suggestions in a sorted set, so that logs, backups and migrations need no new type. All scores
 * are 0, so the members are ordered by their bytes and a prefix is a range:
 *
 *     [marker][lowercase text] 0 [text] 0 [score f64][payload]
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { SortedSets } from '#storage/keyspace/types/sorted-set/api.ts';

const MARKER = '\x01S';
const SCORE_BYTES = 8;

export interface Suggestion {
  readonly text: string;
  readonly score: number;
  /** '' for none. */
  readonly payload: string;
}

function identityOf(text: string): string {
  return `${lowerCase(text)}\0${text}\0`;
}

export function encodeEntry({ text, score, payload }: Suggestion): Uint8Array {
  const writer = new ByteWriter();
  writer.raw(fromLatin1(MARKER + identityOf(text)));
  writer.float64(score);
  writer.raw(fromLatin1(payload));
  return writer.written;
}

/** Locates the parts of the current member without copying them. */
export class EntryReader {
  /** The bounds of the lowercase text. */
  start = 0;
  end = 0;
  readonly #member: ByteRange;
  #scoreAt = 0;

  constructor({ member }: SortedSets) {
    this.#member = member;
  }

  get bytes(): Uint8Array {
    return this.#member.bytes;
  }

  get score(): number {
    return this.#member.view.getFloat64(this.#scoreAt, true);
  }

  /** Returns false if the member is no entry, which ZADD can cause. */
  locate(): boolean {
    const { bytes, start, end } = this.#member;
    this.start = start + MARKER.length;
    this.end = this.start;
    while (this.end < end && bytes[this.end] !== 0) this.end++;
    this.#scoreAt = this.end + 2;
    while (this.#scoreAt < end && bytes[this.#scoreAt - 1] !== 0) this.#scoreAt++;
    const isMarked =
      bytes[start] === MARKER.charCodeAt(0) && bytes[start + 1] === MARKER.charCodeAt(1);
    return isMarked && this.#scoreAt + SCORE_BYTES <= end;
  }

  read(): Suggestion {
    const { bytes, end } = this.#member;
    return {
      text: latin1(bytes, this.end + 1, this.#scoreAt - 1),
      score: this.score,
      payload: latin1(bytes, this.#scoreAt + SCORE_BYTES, end),
    };
  }
}

/** Opens the dictionary in argument 1. Writes an error for any other value, including an ordinary sorted set. */
export function findDictionary({
  args,
  keyspace,
  reply,
}: CommandContext): 'found' | 'none' | 'refused' {
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type === 'none') return 'none';
  const { sortedSets } = keyspace;
  const isEntry = (rank: number): boolean =>
    sortedSets.seek(rank) && sortedSets.score === 0 && new EntryReader(sortedSets).locate();
  if (type === 'zset' && isEntry(0) && isEntry(sortedSets.size - 1)) return 'found';
  reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Returns the rank of the first entry that starts with these bytes, and the rank after the last. */
export function ranksOf(
  sortedSets: SortedSets,
  prefix: string,
): readonly [first: number, end: number] {
  const rankOf = (text: string): number =>
    sortedSets.countBelowMember(fromLatin1(text), 0, text.length, false);
  const full = MARKER + prefix;
  let last = full.length - 1;
  while (full[last] === '\xff') last--;
  return [
    rankOf(full),
    rankOf(full.slice(0, last) + String.fromCharCode(full.charCodeAt(last) + 1)),
  ];
}

/** Returns the suggestion with exactly this text from the open dictionary, and its member. */
export function findEntry(
  sortedSets: SortedSets,
  text: string,
): (Suggestion & { readonly member: Uint8Array }) | null {
  const [first, end] = ranksOf(sortedSets, identityOf(text));
  const reader = new EntryReader(sortedSets);
  if (first >= end || !sortedSets.seek(first) || !reader.locate()) return null;
  const { member } = sortedSets;
  return { ...reader.read(), member: member.bytes.slice(member.start, member.end) };
}
