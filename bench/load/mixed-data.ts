/**
 * Generates a data set of all sizes and core types in parts of about 64 MiB. Each value follows from its part's number,
 * so a client can verify a large shard without holding a copy.
 */
import { randomBytes } from 'node:crypto';
import { Prng } from '#base/prng.ts';
import type { Exchange, Reply } from './exchange.ts';

const MIB = 2 ** 20;
export const PART_BYTES = 64 * MIB;
const OK: Reply = { line: '+OK' };
const EXPIRES_AT_MS = 4_102_444_800_000;
/** The number of strings in a part, and the range of their sizes. */
const STRINGS = [
  { count: 8000, minBytes: 0, maxBytes: 200 },
  { count: 500, minBytes: 200, maxBytes: 30_000 },
  { count: 4, minBytes: 30_000, maxBytes: 4 * MIB },
  { count: 7, minBytes: 4 * MIB, maxBytes: 6 * MIB },
  { count: 1, minBytes: 6 * MIB, maxBytes: 16 * MIB },
];
/** Small collections are packed into one block, and large ones are not. */
const COLLECTION_SIZES = [1, 5, 20, 60, 1500];

export interface Part {
  readonly writes: Exchange[];
  /** One read for each key. */
  readonly reads: Exchange[];
}

export class MixedData {
  /** Values are slices of these bytes, at random offsets. */
  readonly #pool = randomBytes(48 * MIB);

  /** @param version selects other sizes and contents for the strings. Only version 0 writes the collections. */
  part(number: number, version = 0): Part {
    const part: Part = { writes: [], reads: [] };
    const random = new Prng(number * 16 + version + 1);
    for (const { count, minBytes, maxBytes } of STRINGS) {
      for (let i = 0; i < count; i++) {
        const key = `string:${number}:${minBytes}:${i}`;
        const value = this.#slice(random, minBytes + random.below(maxBytes - minBytes));
        const expiry = i % 4 === 0 ? ['PXAT', String(EXPIRES_AT_MS + i)] : [];
        part.writes.push([['SET', key, value, ...expiry], OK]);
        part.reads.push([['GET', key], value]);
      }
    }
    const { writes, reads } = this.#collections(number);
    return {
      writes: [...part.writes, ...(version === 0 ? writes : [])],
      reads: [...part.reads, ...reads],
    };
  }

  #collections(number: number): Part {
    const random = new Prng(number * 16);
    const { writes, reads }: Part = { writes: [], reads: [] };
    for (const size of COLLECTION_SIZES) {
      const [hash, list, set, zset, stream] = ['hash', 'list', 'set', 'zset', 'stream'].map(
        (type) => `${type}:${number}:${size}`,
      );
      const names = Array.from({ length: size }, (_, i) => `${number}-${i}`);
      const values = names.map(() => this.#slice(random, random.below(100)));
      const scored = names.flatMap((name, i) => [name, String(i)]);
      writes.push(
        [['HSET', hash, ...names.flatMap((name, i) => [name, values[i]])], size],
        [['RPUSH', list, ...values], size],
        [['SADD', set, ...names], size],
        [['ZADD', zset, ...scored.toReversed()], size],
        ...values.map((value, i): Exchange => [['XADD', stream, `1-${i}`, 'f', value], `1-${i}`]),
      );
      reads.push(
        [['HMGET', hash, ...names], values],
        [['LRANGE', list, '0', '-1'], values],
        [
          ['SMISMEMBER', set, 'absent', ...names],
          [0, ...names.map(() => 1)],
        ],
        [['ZRANGE', zset, '0', '-1', 'WITHSCORES'], scored],
        [['XRANGE', stream, '-', '+'], values.map((value, i) => [`1-${i}`, ['f', value]])],
      );
    }
    return { writes, reads };
  }

  #slice(random: Prng, length: number): Uint8Array {
    const start = random.below(this.#pool.length - length);
    return this.#pool.subarray(start, start + length);
  }
}
