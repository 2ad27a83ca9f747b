/** Declares how the values of one type are compared and copied with ordinary commands, in pieces. */
import { isDeepStrictEqual } from 'node:util';
import type { KeyAccess } from '#copy/client/client.ts';

export interface Transfer {
  readonly source: KeyAccess;
  readonly target: KeyAccess;
  /** The approximate size of the source's value. */
  readonly sizeBytes: number;
}

export interface ValueType {
  /** The key has this type on both sides. */
  isEqual(transfer: Transfer): Promise<boolean>;
  /** The key does not exist in the target. */
  rebuild(transfer: Transfer): Promise<void>;
}

export const PIECE_BYTES = 1024 * 1024;
export const MAX_PIECE_ELEMENTS = 1000;

/** Returns the number of elements that fill one piece. */
export async function pieceLength(
  { source, sizeBytes }: Transfer,
  lengthCommand: string,
): Promise<number> {
  if (sizeBytes <= PIECE_BYTES) return MAX_PIECE_ELEMENTS;
  const length = Number(await source(lengthCommand));
  return Math.min(MAX_PIECE_ELEMENTS, Math.floor((length * PIECE_BYTES) / sizeBytes) + 1);
}

export async function readsEqual(
  { source, target }: Transfer,
  read: (key: KeyAccess) => Promise<unknown>,
): Promise<boolean> {
  const [expected, actual] = await Promise.all([read(source), read(target)]);
  return isDeepStrictEqual(expected, actual);
}

export async function piecesEqual(
  { source, target }: Transfer,
  read: (key: KeyAccess) => AsyncGenerator,
): Promise<boolean> {
  const readers = [read(source), read(target)];
  for (;;) {
    const [expected, actual] = await Promise.all(readers.map((reader) => reader.next()));
    if (!isDeepStrictEqual(expected, actual)) return false;
    if (expected.done === true) return true;
  }
}
