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

for (const [name, commands] of [
  ['redis-8.8', ['msetex', 'delex', 'digest', 'xackdel', 'xdelex']],
  ['valkey-9.1', ['client|capa', 'cluster|slot-stats']],
] as const) {
  test.skipIf(!hasServer(name))(`COMMAND INFO of the new commands matches ${name}`, async () => {
    const { redis, send } = await pairWith(name, '3');
    const line = ['COMMAND', 'INFO', ...commands];
    expect(readPlain(send(line))).toEqual(readPlain(await redis.call(...line)));
  });
}
