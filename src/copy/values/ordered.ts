/** Strings, lists and sorted sets, which every server returns in the same order. */
import { contrast, quote } from '#base/printable.ts';
import type { KeyAccess } from '#copy/client/client.ts';
import { pairsOf } from '#clients/redis/connection.ts';
import {
  addElements,
  describeMismatch,
  firstMismatch,
  isSame,
  MAX_PIECE_ELEMENTS,
  PIECE_BYTES,
  pieceLength,
  type ValueType,
} from './value-type.ts';

const SMALL_STRING_BYTES = 64 * 1024;

async function* ranges<Piece extends { length: number }>(
  length: number,
  read: (first: number, last: number) => Promise<Piece>,
): AsyncGenerator<Piece, void> {
  for (let first = 0; ; first += length) {
    const piece = await read(first, first + length - 1);
    yield piece;
    if (piece.length < length) return;
  }
}

function substrings(key: KeyAccess): AsyncGenerator<string, void> {
  return ranges<string>(PIECE_BYTES, (first, last) => key('GETRANGE', first, last));
}

export const STRING: ValueType = {
  readSmall: (name) => ['GETRANGE', name, '0', SMALL_STRING_BYTES],
  isSameSmall: (a, b) => a === b && (a as string).length <= SMALL_STRING_BYTES,
  async difference(transfer) {
    const mismatch = await firstMismatch<string>(transfer, substrings);
    return mismatch && describeMismatch(`byte ${mismatch.index}`, mismatch);
  },
  async rebuild({ source, target, checkLength }) {
    // The limit of an argument also applies to the result of APPEND.
    await checkLength(Number(await source('STRLEN')));
    for await (const piece of substrings(source)) await target('APPEND', piece);
  },
};

function listPieces(key: KeyAccess, length: number): AsyncGenerator<string[], void> {
  return ranges(length, (first, last) => key<string[]>('LRANGE', first, last));
}

export const LIST: ValueType = {
  readSmall: (name) => ['LRANGE', name, '0', MAX_PIECE_ELEMENTS],
  isSameSmall: (a, b) => isSame(a, b) && (a as string[]).length <= MAX_PIECE_ELEMENTS,
  async difference(transfer) {
    const length = await pieceLength(transfer, 'LLEN');
    const mismatch = await firstMismatch<string>(transfer, (key) => listPieces(key, length));
    return mismatch && describeMismatch(`element ${mismatch.index}`, mismatch);
  },
  async rebuild(transfer) {
    for await (const piece of listPieces(transfer.source, await pieceLength(transfer, 'LLEN')))
      await addElements(transfer.target, 'RPUSH', piece);
  },
};

type Scored = [score: string, member: string];

/** Servers print the same score with different numbers of digits. */
function scoredOf(reply: readonly string[]): Scored[] {
  return pairsOf(reply).map(([member, score]) => [
    score.endsWith('inf') ? score : String(Number(score)),
    member,
  ]);
}

function scoredPieces(key: KeyAccess, length: number): AsyncGenerator<Scored[], void> {
  return ranges(length, (first, last) =>
    key<string[]>('ZRANGE', first, last, 'WITHSCORES').then(scoredOf),
  );
}

export const SORTED_SET: ValueType = {
  readSmall: (name) => ['ZRANGE', name, '0', MAX_PIECE_ELEMENTS, 'WITHSCORES'],
  isSameSmall: (a, b) =>
    (a as string[]).length <= 2 * MAX_PIECE_ELEMENTS &&
    (isSame(a, b) || isSame(scoredOf(a as string[]), scoredOf(b as string[]))),
  async difference(transfer) {
    const length = await pieceLength(transfer, 'ZCARD');
    const mismatch = await firstMismatch<Scored>(transfer, (key) => scoredPieces(key, length));
    if (mismatch === null) return null;
    const [a, b] = [mismatch.source, mismatch.target].map((scored) =>
      scored === undefined ? 'absent' : `${quote(scored[1])} with score ${scored[0]}`,
    );
    return `the member at rank ${mismatch.index} is ${contrast(a, b)}`;
  },
  async rebuild(transfer) {
    for await (const piece of scoredPieces(transfer.source, await pieceLength(transfer, 'ZCARD')))
      await addElements(transfer.target, 'ZADD', piece);
  },
};
