/** Declares how the values of one type are compared and copied with ordinary commands, in pieces. */
import type { KeyAccess } from '#copy/client/client.ts';
import type { Command, Value } from '#clients/redis/connection.ts';

export interface Transfer {
  readonly source: KeyAccess;
  readonly target: KeyAccess;
  /** The approximate size of the source's value. */
  readonly sizeBytes: number;
  /** A key or field that expires within this time may be absent from the other side. */
  readonly graceMs: number;
  /** Throws if the target cannot store a string of this size. */
  readonly checkLength: (bytes: number) => Promise<void>;
  /** Describes the expiry times of the side's elements that cannot be copied or compared; null if there are none. */
  readonly findHiddenExpiry: (side: 'source' | 'target', type: string) => Promise<string | null>;
}

export interface ValueType {
  /** Returns a command that reads a small value completely, and only the start of a large one. */
  readSmall(name: string): Command;
  /** Returns true if two replies to that command are complete and have the same content. */
  isSameSmall(source: Value, target: Value): boolean;
  /** True if a partial value would give wrong answers, so that it must never have the key's name. */
  readonly isAlwaysStaged?: true;
  /** Describes the first part that differs, or returns null. The key has this type on both sides. */
  difference(transfer: Transfer): Promise<string | null>;
  /** The key does not exist in the target. */
  rebuild(transfer: Transfer): Promise<void>;
}

export const PIECE_BYTES = 1024 * 1024;
export const MAX_PIECE_ELEMENTS = 1000;
/** Two servers, or two reads, can disagree for this long about whether something has expired. */
export const EXPIRY_TOLERANCE_MS = 2000;

/** Returns the number of elements that fill one piece. */
export async function pieceLength(
  { source, sizeBytes }: Transfer,
  lengthCommand: string,
): Promise<number> {
  if (sizeBytes <= PIECE_BYTES) return MAX_PIECE_ELEMENTS;
  const length = Number(await source(lengthCommand));
  return Math.min(MAX_PIECE_ELEMENTS, Math.floor((length * PIECE_BYTES) / sizeBytes) + 1);
}

/** Splits the command by bytes, because a few elements can be much larger than the average. */
export async function addElements(
  target: KeyAccess,
  command: string,
  elements: readonly (string | readonly string[])[],
): Promise<void> {
  let words: string[] = [];
  let bytes = 0;
  for (const element of elements) {
    const more = typeof element === 'string' ? [element] : element;
    const moreBytes = more.reduce((sum, word) => sum + word.length, 0);
    if (words.length > 0 && bytes + moreBytes > PIECE_BYTES) {
      await target(command, ...words);
      [words, bytes] = [[], 0];
    }
    words.push(...more);
    bytes += moreBytes;
  }
  if (words.length > 0) await target(command, ...words);
}

export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  if (!Array.isArray(a) || !Array.isArray(b)) return a === b;
  return a.length === b.length && a.every((item, index) => isSame(item, b[index]));
}

export function readBoth<T>(
  { source, target }: Transfer,
  read: (key: KeyAccess) => Promise<T>,
): Promise<[T, T]> {
  return Promise.all([read(source), read(target)]);
}

export interface Mismatch<Item> {
  readonly index: number;
  /** Undefined beyond the end of the value. */
  readonly source: Item | undefined;
  readonly target: Item | undefined;
}

/** Reads both sides in pieces of equal lengths, and returns the first items that differ. */
export async function firstMismatch<Item extends Value>(
  { source, target }: Transfer,
  read: (key: KeyAccess) => AsyncGenerator<ArrayLike<Item>, void>,
): Promise<Mismatch<Item> | null> {
  const readers = [read(source), read(target)];
  for (let offset = 0; ;) {
    const steps = await Promise.all(readers.map((reader) => reader.next()));
    if (steps.every(({ done }) => done === true)) return null;
    const [a, b] = steps.map((step): ArrayLike<Item> => (step.done === true ? [] : step.value));
    const length = a === b ? 0 : Math.max(a.length, b.length);
    for (let i = 0; i < length; i++)
      if (!isSame(a[i], b[i])) return { index: offset + i, source: a[i], target: b[i] };
    offset += a.length;
  }
}

export function describeMismatch(part: string, { source, target }: Mismatch<Value>): string {
  if (source !== undefined && target !== undefined) return `${part} differs`;
  return `${part} exists only in the ${source === undefined ? 'target' : 'source'}`;
}
