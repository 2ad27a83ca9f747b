/**
 * Builds long streams with entries of many sizes on a real server and on Holdfast. Their internal nodes must split at
 * the same entries, so that approximate trimming (`~`) removes the same entries.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

/** Values at the boundaries of Redis's integer encodings. */
const ODD_VALUES = [
  ...'0 -0 01 127 128 4095 4096 -4096 -4097 32767 32768 8388607 8388608 2147483648'.split(' '),
  ...'9223372036854775807 9223372036854775808 -9223372036854775808 -9223372036854775809'.split(' '),
  '',
  ' 1',
];

let server: RedisServer;

beforeAll(async () => {
  server = await startRedis();
});

afterAll(() => server.stop());

function drawValue(random: Prng, isLarge: boolean): string {
  const kind = random.below(10);
  if (kind < 3) return String(random.below(10 ** random.below(10)) - random.below(2) * 5000);
  if (kind < 5) return ODD_VALUES[random.below(ODD_VALUES.length)];
  return 'x'.repeat(random.below(isLarge && random.chance(0.2) ? 5000 : 70));
}

function drawLines(random: Prng): string[][] {
  const isLarge = random.chance(0.5);
  const value = (): string => drawValue(random, isLarge);
  const usual = Array.from({ length: 1 + random.below(4) }, value);
  const lines: string[][] = [];
  for (let i = 0, ms = 1000; i < 400; i++) {
    const kind = random.below(20);
    if (kind === 0) {
      const least = random.chance(0.5);
      const threshold = least ? `${ms - random.below(500)}` : String(random.below(300));
      const operator = random.chance(0.8) ? '~' : '=';
      lines.push(['XTRIM', 's', least ? 'MINID' : 'MAXLEN', operator, threshold]);
    } else if (kind < 3) {
      lines.push(['XDEL', 's', `${ms - random.below(50)}-${random.below(3)}`]);
    } else {
      ms += random.below(random.chance(0.1) ? 2 ** 20 : 3);
      const names = random.chance(0.7) ? usual : [value(), value()];
      lines.push(['XADD', 's', `${ms}-*`, ...names.flatMap((name) => [name, value()])]);
    }
    lines.push(['XINFO', 'STREAM', 's']);
  }
  return lines;
}

test.each([1, 2, 3, 4, 5, 6])(
  'seed %i: the stream has the same nodes after each command',
  async (seed) => {
    const redis = await RedisConnection.open(server.port);
    await redis.call('FLUSHALL');
    const engine = new Engine();
    const lines = drawLines(new Prng(seed));
    const theirs = await redis.pipeline(lines);
    for (const [i, line] of lines.entries()) {
      expect([line, engine.call(...line)]).toEqual([line, theirs[i]]);
    }
    redis.close();
  },
);
