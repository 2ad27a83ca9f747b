/**
 * Compares keyspace notifications (`notify-keyspace-events`) with real servers. The same generated commands must raise
 * the same events on the same keys, in the same order.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { formatEventClasses, parseEventClasses } from '#storage/keyspace/key-events.ts';
import { REPLAYS } from './compare.ts';
import { Draw, type Line } from './draw.ts';
import { drawLine, FAMILIES } from './generate.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, request, startRedis } from './redis-server.ts';
import { bulkContent, parseReply } from './reply-parser.ts';
import { SideBySide } from './side-by-side.ts';

const servers = new Map<OracleName, RedisServer>();
/** The channel of a marker message that separates the events of one command from those of the next. */
const MARK = 'told';

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

async function connect(oracle: OracleName): Promise<RedisConnection> {
  const server = servers.get(oracle);
  if (server === undefined) throw new Error(`${oracle} has not started`);
  return await RedisConnection.open(server.port);
}

/** Subscribes to a reference server's events and records each as its name and key. */
class Listener {
  readonly #messages: string[][] = [];

  static async open(connection: RedisConnection): Promise<Listener> {
    const listener = new Listener();
    await connection.call('PSUBSCRIBE', '__keyevent@0__:*', MARK);
    connection.onPush = (reply) => listener.#receive(reply);
    return listener;
  }

  #receive(reply: string): void {
    const message = parseReply(reply);
    if (!Array.isArray(message)) return;
    this.#messages.push(
      message.map((part) => (typeof part === 'string' ? (bulkContent(part) ?? '') : '')),
    );
  }

  /** Waits for `count` markers and returns the events before each one. */
  async take(count: number): Promise<string[][]> {
    while (this.#messages.filter(([, , channel]) => channel === MARK).length < count) {
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    const groups: string[][] = [[]];
    for (const [, , channel, key] of this.#messages.splice(0)) {
      if (channel === MARK) groups.push([]);
      else groups.at(-1)?.push(`${channel.slice('__keyevent@0__:'.length)} ${key}`);
    }
    return groups.slice(0, count);
  }
}

/** Returns whether the reference server is known to differ from Redis 7.2 for this command. */
function isKnown(oracle: OracleName, line: Line): boolean {
  // Redis 7.0 refuses the extra argument.
  if (oracle === 'redis-server') return /^z(rev)?rank$/i.test(line[0]) && line.length > 3;
  // Valkey 8.0 does not create a key whose expiry time is in the past.
  if (/^set$/i.test(line[0])) return /,(px|ex)/i.test(String(line));
  // Valkey 8.0 refuses non-numeric cursors.
  return /^[hsz]scan$/i.test(line[0]) && !/^\d+$/.test(line[2]);
}

/**
 * Returns the comparable events. Valkey 8.0 creates fewer already expired keys, Redis 7.0 creates a consumer only when
 * it reads an entry, and the key lookups before an error are unspecified.
 */
function compared(oracle: OracleName, events: readonly string[], failed: boolean): string {
  const left = events.filter((event) => {
    if (event.startsWith('expired ')) return oracle === 'redis-server';
    if (event.startsWith('xgroup-createconsumer ')) return oracle !== 'redis-server';
    return !(failed && event.startsWith('keymiss '));
  });
  return String(left);
}

async function compareEvents(oracle: OracleName, family: string, seed: number): Promise<void> {
  const redis = await connect(oracle);
  const subscribed = await connect(oracle);
  await redis.call('FLUSHALL');
  await redis.call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
  await redis.call('CONFIG', 'SET', 'notify-keyspace-events', 'AEnm');
  const listener = await Listener.open(subscribed);
  const engine = new Engine();
  const { events } = engine.keyspace;
  events.flags = parseEventClasses('AEnm') ?? 0;
  let raised: string[] = [];
  events.listener = (event, bytes, start, end) =>
    raised.push(`${event} ${latin1(bytes, start, end)}`);
  const differences = new Map<string, object>();
  const random = new Prng(seed);
  for (let sent = 0; sent < 1000; sent += 100) {
    engine.keyspace.nowMs = Date.now();
    const draw = new Draw(random, engine.keyspace.nowMs);
    const ours: string[][] = [];
    const lines: Line[] = [];
    const replayed: (Line | null)[] = [];
    const failed: boolean[] = [];
    for (let i = 0; i < 100; i++) {
      const line = drawLine(draw, FAMILIES[family]);
      raised = [];
      const reply = engine.feed(fromLatin1(request(line)));
      engine.keyspace.effects.clear();
      const replay = REPLAYS.get(line[0].toUpperCase())?.(line, parseReply(reply));
      ours.push(raised);
      failed.push(reply.startsWith('-'));
      lines.push(replay?.line ?? line);
      replayed.push(replay?.line ?? null);
    }
    await redis.pipeline(lines.flatMap((line) => [line, ['PUBLISH', MARK, '']]));
    const theirs = await listener.take(lines.length);
    for (const [i, line] of lines.entries()) {
      // A replacement command, such as SREM for SPOP, raises a different first event.
      const [our, their] = [ours[i], theirs[i]].map((events) =>
        line === replayed[i] ? events.slice(1) : events,
      );
      if (isKnown(oracle, line)) continue;
      if (compared(oracle, our, failed[i]) === compared(oracle, their, failed[i])) continue;
      const before = lines.slice(Math.max(0, i - 3), i).map(String);
      differences.set(line[0].toUpperCase(), { line: String(line), our, their, before });
    }
  }
  expect({ oracle, seed, differences: [...differences.values()] }).toEqual({
    oracle,
    seed,
    differences: [],
  });
  redis.close();
  subscribed.close();
}

for (const oracle of ORACLES) {
  for (const [at, family] of Object.keys(FAMILIES).entries()) {
    test(`${family} commands raise the same events as on ${oracle}, in the same order`, async () => {
      for (let round = 1; round <= 1; round++)
        await compareEvents(oracle, family, at * 100 + round);
    });
  }
}

test('a command that overwrites an expired key raises the same events as in Redis', async () => {
  const redis = await connect('redis-server');
  const subscribed = await connect('redis-server');
  await redis.call('FLUSHALL');
  await redis.call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
  await redis.call('CONFIG', 'SET', 'notify-keyspace-events', 'AEn');
  const listener = await Listener.open(subscribed);
  const engine = new Engine();
  engine.keyspace.nowMs = Date.now();
  engine.keyspace.events.flags = parseEventClasses('AEn') ?? 0;
  const ours: string[][] = [];
  engine.keyspace.events.listener = (event, bytes, start, end) =>
    ours.at(-1)?.push(`${event} ${latin1(bytes, start, end)}`);
  const overwrites = [
    'SET k v',
    'SET k v EX 100',
    'SETEX k 100 v',
    'MSET k v',
    'GETSET k v',
    'BITOP NOT k string',
    'SUNIONSTORE k set',
    'ZUNIONSTORE k 1 set',
    'SORT set ALPHA STORE k',
    'COPY string k REPLACE',
    'RENAME string k',
  ];
  const texts = overwrites.flatMap((text) => ['DEL k', 'SET k old PXAT 1', text]);
  const lines = ['SET string v', 'SADD set a', ...texts].map((text) => text.split(' '));
  for (const line of lines) {
    ours.push([]);
    engine.feed(fromLatin1(request(line)));
  }
  await redis.pipeline(lines.flatMap((line) => [line, ['PUBLISH', MARK, '']]));
  const theirs = await listener.take(lines.length);
  const labelled = (events: string[][]): string[] =>
    lines.map((line, i) => `${line.join(' ')}: ${events[i].join()}`);
  expect(labelled(ours)).toEqual(labelled(theirs));
  expect(labelled(ours)).toContain('SET k v: expired k,new k,set k');
  redis.close();
  subscribed.close();
});

test('notify-keyspace-events is parsed and formatted as in Redis', async () => {
  const redis = await connect('redis-server');
  const random = new Prng(5);
  const texts = ['', 'KEA', 'g$lshzxetd', 'AKE', 'Km', 'Knm', 'xE', 'q', 'K E', 'AKEnm', 'a'];
  for (let i = 0; i < 100; i++) {
    const letters = 'KEg$lshzxetdnmA'.split('').filter(() => random.chance(0.5));
    texts.push(letters.sort(() => random.below(3) - 1).join(''));
  }
  for (const text of texts) {
    const answer = await redis.call('CONFIG', 'SET', 'notify-keyspace-events', text);
    const shown = parseReply(await redis.call('CONFIG', 'GET', 'notify-keyspace-events'));
    const flags = parseEventClasses(text);
    const ours = flags === undefined ? null : formatEventClasses(flags);
    const theirs =
      answer.startsWith('+') && Array.isArray(shown) ? bulkContent(String(shown[1])) : null;
    expect([text, ours]).toEqual([text, theirs]);
  }
  redis.close();
});

test('events are published on the keyspace and keyevent channels, only to subscribers', async () => {
  const server = servers.get('redis-server');
  if (server === undefined) throw new Error('redis-server has not started');
  const pair = await SideBySide.open(server.port, 3);
  const admin = await connect('redis-server');
  for (const classes of ['KEA', 'Kg$', 'El', 'A', 'KEn', 'KEm', '']) {
    await admin.call('CONFIG', 'SET', 'notify-keyspace-events', classes);
    pair.host.keyspace.events.flags = parseEventClasses(classes) ?? 0;
    await pair.runAll(`0 PSUBSCRIBE __key*__:* | 1 SUBSCRIBE __keyspace@0__:a __keyevent@0__:del | 2 SET a 1 | 2 SET b 1 EX 9
      2 MULTI | 2 DEL a b | 2 RPUSH a 1 2 | 2 EXEC | 2 LPOP a 2 | 2 GET a | 2 INCR c | 2 FLUSHALL | 0 PUNSUBSCRIBE
      1 UNSUBSCRIBE __keyspace@0__:a __keyevent@0__:del`);
  }
  admin.close();
});
