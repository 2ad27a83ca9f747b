/**
 * Compares standalone mode with a non-cluster redis-server. The replies must match even if a command's keys are in
 * different slots.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { OPEN_USER } from '#node/session/testing/host.ts';
import { Draw, type Line } from './draw.ts';
import { drawLine, FAMILIES } from './generate.ts';
import { type RedisServer, startReplicated } from './redis-server.ts';
import { compareReplies } from './replies.ts';
import { openStandalonePair, type StandalonePair } from './standalone-pair.ts';

let server: RedisServer;

beforeAll(async () => {
  server = await startReplicated('redis-server', null);
});

afterAll(async () => {
  await server?.stop();
});

const LINES = 1500;

const connect = (protocol: 2 | 3): Promise<StandalonePair> => openStandalonePair(server, protocol);

for (const [at, family] of Object.keys(FAMILIES).entries()) {
  test(`${family} on keys of several slots`, async () => {
    const protocol = at % 2 === 0 ? 2 : 3;
    const { host, redis, run } = await connect(protocol);
    const context = { oracle: 'redis-server', seed: 7000 + at } as const;
    const random = new Prng(context.seed);
    for (let sent = 0; sent < LINES; sent += 100) {
      host.nowMs = Date.now();
      const draw = new Draw(random, host.nowMs);
      const lines = Array.from({ length: 100 }, () =>
        drawLine(draw, FAMILIES[family]).map((word) => word.replaceAll('{t}', '')),
      );
      await compareReplies(context, redis, lines.filter(isComparable), run);
    }
    redis.close();
  });
}

/** Excludes SORT with missing BY keys, for which Redis returns the elements in any order. */
function isComparable(line: Line): boolean {
  return !line.includes('w_*');
}

/** Returns a weight that is never out of range; see `differences.ts`. */
function weight(draw: Draw): string {
  return draw.random.chance(0.02) ? 'none' : String((draw.random.below(100) - 50) / 8);
}

/**
 * Generates the keys that SORT looks up for the elements 0 to 9. Each element may have a weight, a name, a hash, or a
 * list instead of a weight.
 */
function drawLookedUp(draw: Draw): string[][] {
  return Array.from({ length: 10 }, (_, element) => [
    ['DEL', `w:${element}`, `${element}:name`, `h:${element}`],
    ...draw.some(['SET'], 0.8).map((set) => [set, `w:${element}`, String(draw.random.below(5))]),
    ...draw.some(['SET'], 0.8).map((set) => [set, `${element}:name`, draw.value()]),
    ...draw.some(['HSET'], 0.8).map((hset) => [hset, `h:${element}`, 'w', weight(draw), '', 'x']),
    ...draw.some(['RPUSH'], 0.1).map((rpush) => [rpush, `w:${element}`, '1']),
  ]).flat();
}

test('SORT with BY and GET patterns matches Redis', async () => {
  const { redis, run } = await connect(2);
  const context = { oracle: 'redis-server', seed: 31 } as const;
  const draw = new Draw(new Prng(context.seed), Date.now());
  const pattern = (): string =>
    draw.of(['w:*', '*:name', 'h:*->w', 'h:*->', 'h:*->none', 'w:*->w', '#', 'none', '*', 'w:**']);
  for (let round = 0; round < 60; round++) {
    const lines: string[][] = drawLookedUp(draw);
    const elements = Array.from({ length: 10 }, (_, i) => String(i)).filter(() =>
      draw.random.chance(0.8),
    );
    lines.push(
      ['DEL', 'l', 's', 'z'],
      ['RPUSH', 'l', '5', ...elements],
      ['SADD', 's', '5', ...elements],
    );
    lines.push([
      'ZADD',
      'z',
      '1',
      '5',
      ...elements.flatMap((element) => [draw.of(['0', '1']), element]),
    ]);
    for (let i = 0; i < 20; i++) {
      // Do not sort by name, because Redis orders equal names arbitrarily.
      const by = draw.of([[], ['BY', 'w:*'], ['BY', 'h:*->w'], ['BY', 'none', 'ALPHA']]);
      const key = by[1] === 'none' ? draw.of(['l', 'z']) : draw.of(['l', 's', 'z']);
      const gets = draw.random.chance(0.7) ? draw.times(3, () => ['GET', pattern()]) : [];
      const words = [key, ...by, ...gets, ...draw.some(['DESC'], 0.3)];
      if (draw.random.chance(0.3)) words.push('LIMIT', draw.of(['0', '2']), draw.of(['3', '-1']));
      lines.push([draw.of(['SORT', 'SORT_RO']), ...words]);
      if (draw.random.chance(0.3)) {
        lines.push(['SORT', ...words, 'STORE', draw.of(['d', 'w:3', 'h:4'])]);
        lines.push(...['d', 'w:3', 'h:4'].map((stored) => ['LRANGE', stored, '0', '-1']));
      }
    }
    await compareReplies(context, redis, lines, run);
  }
  redis.close();
});

test('SORT ALPHA with BY keys, some of them missing, matches Redis', async () => {
  const { redis, run } = await connect(3);
  const lines = [['RPUSH', 'l', '1', '2', '3', '4']];
  for (const [element, name] of [
    ['1', 'b'],
    ['2', 'a'],
    ['4', ''],
  ])
    lines.push(['SET', `n:${element}`, name]);
  for (const order of ['ASC', 'DESC']) {
    lines.push(['SORT', 'l', 'BY', 'n:*', 'ALPHA', order, 'GET', '#', 'GET', 'n:*']);
  }
  for (const line of lines) expect([line, run(line)]).toEqual([line, await redis.call(...line)]);
  redis.close();
});

test('SORT refuses BY and GET patterns for a user that cannot read all keys', async () => {
  const { host, redis, run } = await connect(2);
  const rules = {
    all: '~* +@all',
    reader: '%R~* +@all',
    writer: '%W~* %R~l +@all',
    some: '~l ~w:* +@all',
    selector: '~l +@all (%R~* +sort_ro)',
  };
  host.setUsers([
    OPEN_USER,
    ...Object.entries(rules).map(([name, accessString]) => ({
      name,
      on: true,
      passwordSha256: [],
      noPassword: true,
      accessString,
    })),
  ]);
  for (const [name, rule] of Object.entries(rules)) {
    const parts = rule.match(/\([^)]*\)|\S+/g) ?? [];
    await redis.call('ACL', 'SETUSER', name, 'reset', 'on', 'nopass', ...parts);
    for (const line of [
      ['AUTH', name, 'x'],
      ['SORT', 'l', 'BY', 'w:*'],
      ['SORT', 'l', 'BY', 'none'],
      ['SORT', 'l', 'GET', '#'],
      ['SORT_RO', 'l', 'GET', 'w:*'],
    ]) {
      expect([name, line, run(line)]).toEqual([name, line, await redis.call(...line)]);
    }
  }
  redis.close();
});

const LINES_ABOUT_CLUSTERS = `CLUSTER INFO | CLUSTER SLOTS | CLUSTER NODES | CLUSTER SHARDS | CLUSTER MYID | CLUSTER HELP
  CLUSTER NOSUCH | CLUSTER | CLUSTER INFO x | CLUSTER KEYSLOT k | ASKING | SPUBLISH a b | INFO cluster`;

test('cluster commands reply as on a Redis without cluster support', async () => {
  const { redis, run } = await connect(3);
  for (const text of LINES_ABOUT_CLUSTERS.split(/[|\n]/)) {
    const line = text.trim().split(' ');
    expect([line, run(line)]).toEqual([line, await redis.call(...line)]);
  }
  redis.close();
});
