/**
 * Compares the commands of engine version 7.3 with the server that introduced them: generated sequences, reply by
 * reply, with a replica that applies Holdfast's effects.
 */
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { OPEN_USER, request, TestHost } from '#node/session/testing/host.ts';
import { normalize, timesAgree } from './compare.ts';
import { Draw, KEYS, type Line } from './draw.ts';
import { type CondaServerName, hasServer } from './oracles.ts';
import { readPlain } from './plain-reply.ts';
import { RedisConnection, startRedis } from './redis-server.ts';

type Generator = (d: Draw) => Line;

/** Matches the errors for a malformed FIELDS list. Their texts vary between versions of Redis. */
const BAD_FIELDS = /^-ERR .*(?:fields|argument)/i;

/** Starts the real server and a Holdfast session. The returned function runs commands on both and compares them. */
async function pairWith(name: CondaServerName, protocol: '2' | '3') {
  const server = await startRedis(name);
  const redis = await RedisConnection.open(server.port);
  onTestFinished(async () => {
    redis.close();
    await server.stop();
  });
  const host = new TestHost([OPEN_USER], new CommandIndex(admittedCommands(false, '7.3')));
  const client = host.connect();
  const replica = new Keyspace({ hashSeed: [7, 8] });
  replica.role = 'replica';
  replica.recording = false;
  // The test host commits each batch by clearing its effects.
  const { effects } = host.keyspace;
  const clear = effects.clear.bind(effects);
  effects.clear = () => {
    replica.apply(effects.copy(), 0, effects.length);
    clear();
  };
  await redis.call('HELLO', protocol);
  client.send('HELLO', protocol);
  const send = (line: Line): string => {
    client.raw(request(...line.map((word) => Buffer.from(word, 'latin1'))));
    return client.connection.take();
  };
  const compare = async (lines: readonly Line[], seed = 0): Promise<void> => {
    host.keyspace.nowMs = host.nowMs = Date.now();
    const theirs = await redis.pipeline(lines);
    for (const [i, line] of lines.entries()) {
      const ours = send(line);
      if (timesAgree(line, ours, theirs[i])) continue;
      if (line.includes('FIELDS') && BAD_FIELDS.test(ours) && BAD_FIELDS.test(theirs[i])) continue;
      const seen = { seed, before: lines.slice(Math.max(0, i - 3), i), line };
      expect({ ...seen, reply: normalize(line, ours) }).toEqual({
        ...seen,
        reply: normalize(line, theirs[i]),
      });
    }
    expect(replica.digest()).toBe(host.keyspace.digest());
  };
  return { redis, send, compare };
}

/** Generates a command that is occasionally one argument too short or too long. */
function draw(d: Draw, generators: readonly Generator[]): Line {
  const line = d.of(generators)(d);
  if (d.random.chance(0.02) && line.length > 1) return line.slice(0, -1);
  return d.random.chance(0.02) ? [...line, 'x'] : line;
}

const VALUES = ['a', 'b', '10', ''];
/** The digests of `a` and `x`, in both cases, and one that no value has. */
const DIGESTS = ['e6c632b61e964e1f', 'E6C632B61E964E1F', 'eaf06c6480b2cd11', 'z'.repeat(16)];

function comparison(d: Draw): string[] {
  if (d.random.chance(0.5)) return [d.of(['IFEQ', 'ifne']), d.of(VALUES)];
  return [d.of(['IFDEQ', 'ifdne']), d.of(DIGESTS)];
}

function time(d: Draw): string[] {
  const seconds = d.of(['1000', '500000', '0', 'x']);
  const soon = String(d.nowMs + 90_000_000);
  return d.of([[], [], ['EX', seconds], ['PXAT', soon], ['exat', '1'], ['KEEPTTL']]);
}

function pairs(d: Draw): string[] {
  const data = d.times(3, () => [d.key(), d.of(VALUES)]);
  return [String(data.length / 2), ...data];
}

const STRINGS: readonly Generator[] = [
  (d) => [
    'MSETEX',
    ...pairs(d),
    ...d.some(['NX', 'XX'], 0.2),
    ...time(d),
    ...d.some(['GET'], 0.02),
  ],
  (d) => ['MSETEX', d.of(['0', '-1', 'x', '2', '99999999999']), d.key(), 'v'],
  (d) => [
    'SET',
    d.key(),
    d.of(VALUES),
    ...d.some(['GET', 'NX'], 0.2),
    ...comparison(d),
    ...time(d),
  ],
  (d) => ['DELEX', d.key(), ...d.of([[], ['IFEQ'], ['BAD', 'a'], ['IFDEQ', 'short']])],
  (d) => ['DELEX', d.key(), ...comparison(d)],
  (d) => ['DIGEST', d.key()],
  (d) => ['GET', d.key()],
  (d) => ['TTL', d.key()],
  (d) => (d.random.chance(0.2) ? ['SADD', d.key(), 'm'] : ['EXISTS', d.key()]),
];

const INTEGERS = ['0', '1', '-3', '7', '20', '9223372036854775807', '-9223372036854775808', 'x'];
const FLOATS = ['0', '0.1', '-2.5', '7', '1e20', '1e4932', '-1e4932', 'inf', '-inf', 'x'];

function increx(d: Draw): Line {
  const [token, numbers] = d.of([
    ['BYINT', INTEGERS],
    ['BYFLOAT', FLOATS],
  ] as const);
  const option = (): string[] =>
    d.of([
      [token, d.of(numbers)],
      ['LBOUND', d.of(numbers)],
      ['ubound', d.of(numbers)],
      ['SATURATE'],
      d.of([['ENX'], ['PERSIST']]),
      time(d),
    ]);
  return ['INCREX', d.key(), ...d.times(4, option)];
}

const COUNTERS: readonly Generator[] = [
  increx,
  increx,
  increx,
  (d) => ['SET', d.key(), d.of(d.of([INTEGERS, FLOATS]))],
  (d) => [d.of(['GET', 'TTL', 'DEL']), d.key()],
];

const stream = (d: Draw): string => d.of(KEYS.slice(0, 2));
const group = (d: Draw): string => d.of(['g', 'g', 'h', 'i']);
const id = (d: Draw): string => (d.random.chance(0.01) ? '+' : `1-${d.random.below(12)}`);

function deletion(d: Draw): string[] {
  const ids = d.times(4, () => [id(d)]);
  const count = d.random.chance(0.05) ? d.of(['0', '-1', 'x', '9']) : String(ids.length);
  const policy = d.some([d.of(['KEEPREF', 'DELREF', 'ACKED', 'ACKED'])], 0.8);
  const parts = [policy, ['IDS', count, ...ids]];
  return (d.random.chance(0.2) ? parts.toReversed() : parts).flat();
}

const STREAMS: readonly Generator[] = [
  (d) => ['XADD', stream(d), '1-*', 'f', 'v'],
  (d) => ['XADD', stream(d), '1-*', 'f', 'v'],
  (d) => ['XGROUP', 'CREATE', stream(d), group(d), d.of(['0', '$'])],
  (d) => [
    'XREADGROUP',
    'GROUP',
    group(d),
    d.of(['c', 'd']),
    'COUNT',
    '3',
    'STREAMS',
    stream(d),
    '>',
  ],
  (d) => ['XACKDEL', d.random.chance(0.9) ? stream(d) : d.key(), group(d), ...deletion(d)],
  (d) => ['XDELEX', d.random.chance(0.9) ? stream(d) : d.key(), ...deletion(d)],
  (d) => ['XREAD', ...d.of([[], ['COUNT', '5']]), 'STREAMS', stream(d), stream(d), '+', '+'],
  (d) => ['XPENDING', stream(d), group(d)],
  (d) => ['XRANGE', stream(d), '-', '+'],
  (d) => (d.random.chance(0.15) ? ['DEL', stream(d)] : ['SET', KEYS[2], 'v']),
];

function release(d: Draw): Line {
  const ids = d.times(4, () => [id(d)]);
  const count = d.random.chance(0.05) ? d.of(['0', 'x', '9']) : String(ids.length);
  const retries = d.of([[], [], ['RETRYCOUNT', d.of(['0', '5', '-1', 'x'])]]);
  const parts = [['IDS', count, ...ids], retries, d.some(['FORCE'], 0.3)];
  const mode = d.random.chance(0.02) ? 'BAD' : d.of(['FAIL', 'silent']);
  return [
    'XNACK',
    stream(d),
    group(d),
    mode,
    ...(d.random.chance(0.2) ? parts.toReversed() : parts).flat(),
  ];
}

function trimming(d: Draw): string[] {
  const threshold = d.of([
    ['MAXLEN', String(d.random.below(9))],
    ['MINID', id(d)],
  ]);
  const policy = d.some([d.of(['KEEPREF', 'DELREF', 'ACKED', 'acked'])], 0.9);
  return [
    ...d.of([
      [...policy, ...threshold],
      [...threshold, ...policy],
    ]),
    ...d.some(['ACKED'], 0.03),
  ];
}

const RELEASES: readonly Generator[] = [
  ...STREAMS.slice(0, 4),
  ...STREAMS.slice(-3),
  release,
  (d) => ['XTRIM', stream(d), ...trimming(d)],
  (d) => ['XADD', stream(d), ...trimming(d), '1-*', 'f', 'v'],
  (d) => ['XACK', stream(d), group(d), id(d), id(d), id(d)],
  (d) => ['XPENDING', stream(d), group(d), 'IDLE', '3600000', '-', '+', '9'],
  (d) => ['XAUTOCLAIM', stream(d), group(d), 'c', '3600000', '0', 'COUNT', '2'],
  (d) => ['XCLAIM', stream(d), group(d), 'd', '3600000', id(d)],
];

function fields(d: Draw, value: readonly string[] = []): string[] {
  const names = d.times(3, () => [d.of(['a', 'b', 'c'])]);
  const count = d.random.chance(0.05) ? d.of(['0', '-1', 'x', '5']) : String(names.length);
  return ['FIELDS', count, ...names.flatMap((name) => [name, ...value])];
}

/** Absolute times, so that both servers store the same expiry. */
const expiry = (d: Draw): string =>
  d.of(['1', '-1', 'x', ...[1, 2, 3, 4].map((days) => String(d.nowMs + days * 86_400_000))]);
const condition = (d: Draw): string[] => d.some([d.of(['NX', 'XX', 'GT', 'LT'])], 0.6);

const FIELD_EXPIRY: readonly Generator[] = [
  (d) => ['HSET', d.key(), d.of(['a', 'b', 'c']), 'v'],
  (d) => ['HPEXPIREAT', d.key(), expiry(d), ...condition(d), ...fields(d)],
  (d) => [d.of(['HPEXPIRETIME', 'HEXPIRETIME', 'HPERSIST', 'HGETDEL']), d.key(), ...fields(d)],
  (d) => ['HGETEX', d.key(), ...d.of([[], ['PERSIST'], ['PXAT', expiry(d)]]), ...fields(d)],
  (d) => [
    'HSETEX',
    d.key(),
    ...d.some([d.of(['FNX', 'FXX'])]),
    ...d.of([[], ['KEEPTTL'], ['PXAT', expiry(d)]]),
    ...fields(d, ['w']),
  ],
  (d) => ['HLEN', d.key()],
];

const scanOptions = (d: Draw, name: string): string[] => [
  ...d.some([name], 0.5),
  ...d.of([[], ['MATCH', 'a*'], ['COUNT', '5'], ['MATCH', name]]),
  ...d.some([name], 0.3),
];

const SCANS: readonly Generator[] = [
  (d) => ['HSET', d.key(), 'a', d.of(VALUES)],
  (d) => ['ZADD', d.key(), '1.5', d.of(VALUES)],
  (d) => ['HSCAN', d.key(), '0', ...scanOptions(d, 'NOVALUES')],
  (d) => ['ZSCAN', d.key(), '0', ...scanOptions(d, 'NOSCORES')],
  (d) => ['DEL', d.key()],
  (d) => ['CLIENT', 'CAPA', ...d.some(['redirect', 'other'], 0.7)],
  (d) => ['CLIENT', 'KILL', 'MAXAGE', d.of(['0', '-1', 'x', '1000', '9223372036854775807'])],
];

const slot = (d: Draw): string => d.of(['0', '3', '15891', '15892', '16384', '-1', 'x']);
const orderOption = (d: Draw): string[] =>
  d.of([[], [], ['ASC'], ['desc'], ['LIMIT', d.of(['1', '0', '16385', 'x'])]]);

const SLOTS: readonly Generator[] = [
  (d) => ['SET', `{${d.random.below(5)}}${d.random.below(5)}`, 'v'],
  (d) => ['DEL', `{${d.random.below(5)}}${d.random.below(5)}`],
  (d) => ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', d.of(['15890', '16384', 'x']), slot(d)],
  (d) => [
    'CLUSTER',
    'SLOT-STATS',
    'ORDERBY',
    'key-count',
    ...orderOption(d),
    'LIMIT',
    '7',
    ...orderOption(d),
  ],
  (d) => ['CLUSTER', 'SLOT-STATS', d.of(['ORDERBY', 'BAD']), d.of(['cpu-usec', 'bad'])],
];

const SEQUENCES: readonly [string, CondaServerName, readonly Generator[], number][] = [
  ['MSETEX, DELEX, DIGEST and the comparisons of SET', 'redis-8.8', STRINGS, 40],
  ['XACKDEL, XDELEX and XREAD +', 'redis-8.8', STREAMS, 100],
  ['INCREX', 'redis-8.8', COUNTERS, 41],
  ['XNACK, and the policies of XADD and XTRIM', 'redis-8.8', RELEASES, 101],
  ['hash field expiry', 'redis-8.8', FIELD_EXPIRY, 40],
  ['NOVALUES, NOSCORES, CLIENT CAPA and CLIENT KILL MAXAGE', 'valkey-9.1', SCANS, 10],
  ['CLUSTER SLOT-STATS', 'valkey-9.1', SLOTS, 2],
];

for (const [commands, name, generators, batchCount] of SEQUENCES) {
  for (const protocol of ['2', '3'] as const) {
    test.skipIf(!hasServer(name))(
      `${commands}: the replies match ${name} in RESP${protocol}`,
      async () => {
        const { compare } = await pairWith(name, protocol);
        const seed = batchCount * 10 + Number(protocol);
        const d = new Draw(new Prng(seed), Date.now());
        for (let batch = 0; batch < batchCount; batch++) {
          await compare(
            Array.from({ length: 100 }, () => draw(d, generators)),
            seed,
          );
        }
      },
    );
  }
}

test.skipIf(!hasServer('valkey-9.1'))(
  'CLUSTER SLOT-STATS ORDERBY reports all slots by default',
  async () => {
    const { compare } = await pairWith('valkey-9.1', '2');
    await compare([
      ['SET', 'k', 'v'],
      ['CLUSTER', 'SLOT-STATS', 'ORDERBY', 'key-count'],
    ]);
  },
);

test.skipIf(!hasServer('redis-8.8'))(
  'DIGEST matches Redis for strings of every length up to three blocks of XXH3',
  async () => {
    const { compare } = await pairWith('redis-8.8', '2');
    const random = new Prng(1);
    const lines = Array.from({ length: 3100 }, () => [
      ['DIGEST', 'k'],
      ['APPEND', 'k', String.fromCharCode(random.below(256))],
    ]);
    await compare([['SET', 'k', ''], ...lines.flat()], 1);
  },
);

const linesOf = (text: string): Line[] => text.split(/;|\n */).map((line) => line.split(' '));

test.skipIf(!hasServer('redis-8.8'))(
  'DELREF and ACKED trim a stream of several nodes like Redis',
  async () => {
    const { compare } = await pairWith('redis-8.8', '2');
    const random = new Prng(1);
    const d = new Draw(random, Date.now());
    const ids = Array.from({ length: 450 }, (_, i) => `${i + 1}-0`);
    await compare([
      ...ids.map((one) => ['XADD', '{s}', one, 'f', 'v']),
      ...linesOf(`XGROUP CREATE {s} g 0;XREADGROUP GROUP g c COUNT 420 STREAMS {s} >
      XGROUP CREATE {s} h 0;XREADGROUP GROUP h c COUNT 430 NOACK STREAMS {s} >`),
      ['XACK', '{s}', 'g', ...ids.filter(() => random.chance(0.6))],
    ]);
    for (let round = 0; round < 40; round++) {
      const trim = (): Line => {
        const [operator, ...limit] = d.of([
          ['='],
          ['~'],
          ['~', 'LIMIT', String(random.below(300))],
        ]);
        const threshold = [d.of(['MAXLEN', 'MINID']), operator, String(random.below(460))];
        return ['XTRIM', '{s}2', ...threshold, ...limit, d.of(['ACKED', 'ACKED', 'DELREF'])];
      };
      const reads = linesOf('XRANGE {s}2 - +;XPENDING {s}2 g;XINFO GROUPS {s}2');
      await compare([['COPY', '{s}', '{s}2', 'REPLACE'], trim(), trim(), ...reads], round);
    }
  },
);

test.skipIf(!hasServer('redis-8.8'))(
  'XNACK FATAL sets the highest delivery count, like Redis',
  async () => {
    const { compare } = await pairWith('redis-8.8', '2');
    await compare(
      linesOf(`XADD s 1 f v;XGROUP CREATE s g 0;XREADGROUP GROUP g c STREAMS s >;XNACK s g FATAL IDS 1 1
      XPENDING s g - + 1;XINFO GROUPS s;XAUTOCLAIM s g d 9999999999999 0;XREADGROUP GROUP g d STREAMS s 0
      XNACK s g FAIL IDS 1 1;XPENDING s g - + 1`),
    );
  },
);

test.skipIf(!hasServer('valkey-9.1'))(
  'CLUSTERSCAN returns the same keys and errors as Valkey',
  async () => {
    const { redis, send, compare } = await pairWith('valkey-9.1', '2');
    await compare(
      Array.from({ length: 300 }, (_, i) => [i % 3 ? 'SET' : 'SADD', `{${i % 7}}${i}`, 'v']),
    );
    await compare(
      linesOf(`CLUSTERSCAN x;CLUSTERSCAN 1;CLUSTERSCAN 0-{a}-x;CLUSTERSCAN 0-{a}-0 SLOT 5;CLUSTERSCAN 0 SLOT 16384
      CLUSTERSCAN 0 SLOT 1 SLOT 1;CLUSTERSCAN x COUNT 0;CLUSTERSCAN 0 BAD;CLUSTERSCAN 0 MATCH {a}* SLOT 4
      CLUSTERSCAN 0-{a}-0 MATCH {b}*;CLUSTERSCAN 0-{a}-0 SLOT 15495`),
    );
    const scan = async (
      call: (line: Line) => string | Promise<string>,
      options: Line,
    ): Promise<string[]> => {
      const found: string[] = [];
      let cursor = '0';
      do {
        const [next, keys] = readPlain(await call(['CLUSTERSCAN', cursor, ...options])) as [
          string,
          string[],
        ];
        cursor = next;
        found.push(...keys);
      } while (cursor !== '0');
      return found.sort();
    };
    for (const options of linesOf(
      'COUNT 1;COUNT 1000;TYPE set;MATCH *1;MATCH {3}*;MATCH {3}10;MATCH ?3}*;SLOT 9842',
    )) {
      const theirs = await scan((line) => redis.call(...line), options);
      expect(theirs.length).toBeGreaterThan(0);
      expect([options, await scan(send, options)]).toEqual([options, theirs]);
    }
  },
);

for (const [name, commands] of [
  ['redis-8.8', ['msetex', 'delex', 'digest', 'increx', 'xackdel', 'xdelex', 'xnack']],
  ['valkey-9.1', ['client|capa', 'cluster|slot-stats', 'clusterscan']],
] as const) {
  test.skipIf(!hasServer(name))(`COMMAND INFO of the new commands matches ${name}`, async () => {
    const { redis, send } = await pairWith(name, '3');
    const line = ['COMMAND', 'INFO', ...commands];
    expect(readPlain(send(line))).toEqual(readPlain(await redis.call(...line)));
  });
}
