/** Strings, lists and sorted sets, which every server returns in the same order. */
import type { KeyAccess } from '#copy/client/client.ts';
import { pairsOf } from '#copy/client/connection.ts';
import { PIECE_BYTES, pieceLength, piecesEqual, type ValueType } from './value-type.ts';

async function* ranges<Piece extends { length: number }>(
  length: number,
  read: (first: number, last: number) => Promise<Piece>,
): AsyncGenerator<Piece> {
  for (let first = 0; ; first += length) {
    const piece = await read(first, first + length - 1);
    yield piece;
    if (piece.length < length) return;
  }
}

function substrings(key: KeyAccess): AsyncGenerator<string> {
  return ranges<string>(PIECE_BYTES, (first, last) => key('GETRANGE', first, last));
}

export const STRING: ValueType = {
  isEqual: (transfer) => piecesEqual(transfer, substrings),
  async rebuild({ source, target }) {
    for await (const piece of substrings(source)) await target('APPEND', piece);
  },
};

/** `read` returns the arguments of `addCommand` for each element. */
function indexed(
  lengthCommand: string,
  addCommand: string,
  read: (key: KeyAccess, first: number, last: number) => Promise<(string | string[])[]>,
): ValueType {
  return {
    async isEqual(transfer) {
      const length = await pieceLength(transfer, lengthCommand);
      return await piecesEqual(transfer, (key) => ranges(length, read.bind(null, key)));
    },
    async rebuild(transfer) {
      const length = await pieceLength(transfer, lengthCommand);
      for await (const piece of ranges(length, read.bind(null, transfer.source))) {
        if (piece.length > 0) await transfer.target(addCommand, ...piece.flat());
      }
    },
  };
}

export const LIST = indexed('LLEN', 'RPUSH', (key, first, last) =>
  key<string[]>('LRANGE', first, last),
);

export const SORTED_SET = indexed('ZCARD', 'ZADD', async (key, first, last) => {
  const pairs = pairsOf(await key<string[]>('ZRANGE', first, last, 'WITHSCORES'));
  // Servers print the same score with different numbers of digits.
  return pairs.map(([member, score]) => [
    score.endsWith('inf') ? score : String(Number(score)),
    member,
  ]);
});
