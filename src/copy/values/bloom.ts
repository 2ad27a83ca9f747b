/** The Bloom filters of Redis and Holdfast, whose BF.SCANDUMP returns the same bytes in chunks of different sizes. */
import { recordOf } from '#clients/redis/connection.ts';
import { orNull } from '#clients/redis/errors.ts';
import type { KeyAccess } from '#copy/client/client.ts';
import {
  describeMismatch,
  firstMismatch,
  PIECE_BYTES,
  readBoth,
  type ValueType,
} from './value-type.ts';

/** Returns the iterator and the chunk. The iterator is 0 at the end, and if the filter was deleted. */
async function scan(key: KeyAccess, iterator: number): Promise<[number, string]> {
  const reading = key<string[]>('BF.SCANDUMP', iterator);
  const found = await orNull(reading, ({ reply }) => reply.includes('not found'));
  return found === null ? [0, ''] : [Number(found[0]), found[1]];
}

/** Yields the bit arrays in pieces that start at the same offsets on every server, each with its iterator. */
async function* pieces(key: KeyAccess): AsyncGenerator<[number, string], void> {
  for (let iterator = 1; ;) {
    const [next, chunk] = await scan(key, iterator);
    if (next === 0) return;
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      const piece = chunk.slice(at, at + PIECE_BYTES);
      yield [iterator + at + piece.length, piece];
    }
    iterator = next;
  }
}

async function* contents(key: KeyAccess): AsyncGenerator<string, void> {
  for await (const [, piece] of pieces(key)) yield piece;
}

/** Returns the header without its item counts. It differs if the filter has grown or was replaced by another kind. */
function shapeOf(header: string): string {
  return header.slice(8, 20) + header.slice(20).replace(/(.{16}).{8}(.{29})/gs, '$1$2');
}

/**
 * Returns the header without each layer's bits per item. No lookup uses that number, and its last bit depends on the
 * logarithm function of the server that created the layer.
 */
function comparablePartOf(header: string): string {
  return header.slice(0, 20) + header.slice(20).replace(/(.{32}).{8}(.{13})/gs, '$1$2');
}

/** Returns the size of the filter's DUMP payload. MEMORY USAGE on Holdfast omits the pages without a set bit. */
export async function fullBytesOf(key: KeyAccess): Promise<number> {
  const info = await orNull(key<string[]>('BF.INFO'));
  return info === null ? Infinity : Number(recordOf(info)['Size']);
}

export const BLOOM_FILTER: ValueType = {
  // No single command returns a whole filter in the same form on every server.
  readSmall: (name) => ['BF.CARD', name],
  isSameSmall: () => false,
  isAlwaysStaged: true,
  async difference(transfer) {
    const [[, a], [, b]] = await readBoth(transfer, (key) => scan(key, 0));
    if (comparablePartOf(a) !== comparablePartOf(b))
      return 'the size or the item count of the filter differs';
    const mismatch = await firstMismatch<string>(transfer, contents);
    return mismatch && describeMismatch(`byte ${mismatch.index} of the filter`, mismatch);
  },
  async rebuild({ source, target }) {
    let [, header] = await scan(source, 0);
    while (header !== '') {
      await target('BF.LOADCHUNK', 1, header);
      for await (const [iterator, piece] of pieces(source)) {
        // A piece of a new layer does not fit.
        const isOutside = ({ reply }: { reply: string }): boolean =>
          /invalid (offset|chunk)/.test(reply);
        if ((await orNull(target('BF.LOADCHUNK', iterator, piece), isOutside)) === null) break;
      }
      const [, latest] = await scan(source, 0);
      if (shapeOf(latest) === shapeOf(header)) return;
      await target('UNLINK');
      header = latest;
    }
  },
};
