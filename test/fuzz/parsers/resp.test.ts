/** Fuzzes the RESP request decoder with damaged input. */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { SEED } from '#base/testing/seeds.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { fuzz, mutated, OPTIONS } from './mutate.ts';

const LIMITS = { bulkBytes: 1000, argumentCount: 1000, requestBytes: 100_000 };
const REQUESTS = [
  '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$12\r\nvalue\r\nvalue\r\n',
  `*2\r\n$4\r\nECHO\r\n$300\r\n${'x'.repeat(300)}\r\n`,
  `*12\r\n${'$0\r\n\r\n'.repeat(12)}`,
  '*0\r\n*-1\r\n\r\n',
  '*2147483647\r\n$9223372036854775807\r\n',
  "SET \"a\\x41\\n\" 'b\\'c' plain\r\n",
  'PING\n',
];

/** Decodes a stream in pieces. Returns its commands, followed by its error if it has one. */
function decode(
  stream: Uint8Array,
  isAuthenticated: boolean,
  pieceLength: () => number,
): unknown[] {
  const decoder = new RequestDecoder(LIMITS);
  decoder.setLimits(LIMITS, isAuthenticated);
  const found: unknown[] = [];
  for (let at = 0; at < stream.length;) {
    const piece = stream.slice(at, at + pieceLength());
    at += piece.length;
    decoder.feed(piece, 0, piece.length);
    for (let next = decoder.next(); next !== 'more'; next = decoder.next()) {
      if (next === 'error') return [...found, decoder.error];
      const { args } = decoder;
      found.push(Array.from({ length: args.count }, (_, i) => args.latin1(i)));
    }
  }
  return found;
}

test(
  `a damaged stream decodes the same however it is split into reads (SEED=${SEED})`,
  OPTIONS,
  () => {
    fuzz(5000, (dice) => {
      const stream = mutated(
        dice,
        fromLatin1(dice.several(1, 5, () => dice.pick(REQUESTS)).join('')),
      );
      const isAuthenticated = dice.chance(0.7);
      const inPieces = decode(stream, isAuthenticated, () => dice.between(1, 30));
      expect(inPieces).toEqual(decode(stream, isAuthenticated, () => stream.length));
    });
  },
);
