import { expect, onTestFinished, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { addLabels, registerLabelsType } from '#storage/keyspace/testing/example-type.ts';
import { addEntry, idAt, makePending } from '#storage/keyspace/testing/stream-model.ts';
import { drawSamples, payloadOf, sealed, string } from '#storage/rdb/testing/forms.ts';
import { RECENT_SAMPLES } from '#storage/rdb/testing/recent-samples.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';

/** The DUMP payload that Redis 3 returns after `SET k v`. */
const OLD = fromLatin1('\x00\x01v\x06\x00\x07\xe5\xa62\xecm\xb6]');
const BAD = '-ERR Bad data format\r\n';

function dumped(engine: Engine, key: string): Uint8Array {
  const reply = engine.call('DUMP', key);
  return fromLatin1(reply.slice(reply.indexOf('\r\n') + 2, -2));
}

test('RESTORE accepts the output of DUMP for every type, and a replica gets the same data', () => {
  const engine = new Engine();
  engine.call('SET', 'string', 'a\r\n\xff');
  engine.call('SET', 'number', '12');
  engine.call('RPUSH', 'list', 'b', 'a', 'b');
  engine.call('SADD', 'set', '1', '2', 'x');
  engine.call('HSET', 'hash', 'f', 'v', 'g', '');
  engine.call('ZADD', 'zset', '1.5', 'a', '-inf', 'b');
  for (let i = 0; i < 3000; i++) {
    engine.call('SADD', 'many', `member ${i}`);
    engine.call('RPUSH', 'long', `element ${i}`);
  }
  for (const key of 'string number list set hash zset many long'.split(' ')) {
    expect(engine.call('RESTORE', `${key}2`, '0', dumped(engine, key))).toBe('+OK\r\n');
    const digests = [key, `${key}2`].map((name) => engine.call('DEBUG', 'DIGEST-VALUE', name));
    expect(digests[1]).toBe(digests[0]);
    const encodings = [key, `${key}2`].map((name) => engine.call('OBJECT', 'ENCODING', name));
    expect(encodings[1]).toBe(encodings[0]);
  }
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
  expect(engine.call('DUMP', 'nothing')).toBe('$-1\r\n');
});

test('DUMP and RESTORE preserve the consumer groups and pending entries of a stream', () => {
  const engine = new Engine();
  const { keyspace } = engine;
  for (let i = 1; i <= 250; i++) addEntry(keyspace, 'stream', i * 3, `text ${i}`);
  makePending(keyspace, 'stream', 120);
  keyspace.streams.delete(fromLatin1('stream'), 0, 6, idAt(30));
  expect(engine.call('RESTORE', 'stream2', '0', dumped(engine, 'stream'))).toBe('+OK\r\n');
  const digests = ['stream', 'stream2'].map((name) => engine.call('DEBUG', 'DIGEST-VALUE', name));
  expect(digests[1]).toBe(digests[0]);
  expect(engine.replica().digest()).toBe(keyspace.digest());
});

test('a corrupt stream payload is rejected or restored, and the replica stays identical after further writes', () => {
  const whole = new Engine();
  for (let i = 1; i <= 130; i++) addEntry(whole.keyspace, 's', i * 3, `text ${i % 7}`);
  makePending(whole.keyspace, 's', 5);
  const payload = dumped(whole, 's');
  let refused = 0;
  const engine = new Engine();
  for (const seed of seeds(300)) {
    const random = new Prng(seed);
    const body = payload.slice(0, -8);
    for (let changes = 1 + random.below(2); changes > 0; changes--) {
      // The IDs, groups and pending entries are at the end, so target it half of the time.
      const from = random.chance(0.5) ? 0 : body.length - 300;
      body[from + random.below(body.length - 2 - from)] = random.below(256);
    }
    const reply = engine.call('RESTORE', 's', '0', sealed(body), 'REPLACE');
    if (reply === BAD) refused++;
    engine.call('XADD', 's', '*', 'f', 'v');
    engine.call('XTRIM', 's', 'MAXLEN', '50');
  }
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
  expect(refused).toBeGreaterThan(100);
});

test('RESTORE overwrites an existing key of any type only with REPLACE', () => {
  const engine = new Engine();
  engine.call('HSET', 'k', 'f', 'v');
  expect(engine.call('RESTORE', 'k', 'x', 'bad')).toMatch(/^-BUSYKEY /);
  expect(engine.call('RESTORE', 'k', '0', OLD, 'REPLACE')).toBe('+OK\r\n');
  expect(engine.call('GET', 'k')).toBe('$1\r\nv\r\n');
  engine.call('SADD', 's', 'a');
  expect(engine.call('RESTORE', 'k', '0', dumped(engine, 's'), 'REPLACE')).toBe('+OK\r\n');
  expect(engine.call('SMEMBERS', 'k')).toBe('*1\r\n$1\r\na\r\n');
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
});

test('the TTL is relative unless ABSTTL is given, and a time in the past leaves no key', () => {
  const engine = new Engine();
  const { nowMs } = engine.keyspace;
  engine.call('RESTORE', 'k', '5000', OLD);
  expect(engine.call('PTTL', 'k')).toBe(':5000\r\n');
  engine.call('SADD', 's', 'a');
  const set = dumped(engine, 's');
  engine.call('RESTORE', 'k', String(nowMs + 70), set, 'ABSTTL', 'REPLACE');
  expect(engine.call('PTTL', 'k')).toBe(':70\r\n');
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
  expect(engine.call('RESTORE', 'k', '1', set, 'ABSTTL', 'REPLACE')).toBe('+OK\r\n');
  expect(engine.call('EXISTS', 'k')).toBe(':0\r\n');
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
});

test('IDLETIME sets the time since the key was last accessed', () => {
  const engine = new Engine();
  engine.call('RESTORE', 'k', '0', OLD, 'IDLETIME', '1000');
  expect(engine.call('OBJECT', 'IDLETIME', 'k')).toBe(':1000\r\n');
  engine.call('RESTORE', 'k', '0', OLD, 'REPLACE', 'IDLETIME', '9223372036854775807');
  expect(engine.call('OBJECT', 'IDLETIME', 'k')).toBe(`:${2 ** 23}\r\n`);
  engine.call('GET', 'k');
  expect(engine.call('OBJECT', 'IDLETIME', 'k')).toBe(':0\r\n');
});

test('invalid arguments are reported in the same order as in Redis', () => {
  const engine = new Engine();
  const restore = (...args: string[]): string => engine.call('RESTORE', 'k', ...args);
  expect(restore('0', 'v', 'NOSUCH')).toBe('-ERR syntax error\r\n');
  expect(restore('0', 'v', 'FREQ', '1', 'IDLETIME', '1')).toBe('-ERR syntax error\r\n');
  expect(restore('0', 'v', 'IDLETIME')).toBe('-ERR syntax error\r\n');
  expect(restore('x', 'v', 'IDLETIME', '-1')).toBe('-ERR Invalid IDLETIME value, must be >= 0\r\n');
  expect(restore('x', 'v', 'FREQ', '256')).toBe(
    '-ERR Invalid FREQ value, must be >= 0 and <= 255\r\n',
  );
  expect(restore('x', 'v')).toBe('-ERR value is not an integer or out of range\r\n');
  expect(restore('-1', 'v')).toBe('-ERR Invalid TTL value, must be >= 0\r\n');
  expect(restore('0', 'v')).toBe('-ERR DUMP payload version or checksum are wrong\r\n');
});

test('a corrupt payload leaves the key unchanged and leaks no memory', () => {
  const engine = new Engine();
  engine.call('SET', 'k', 'old');
  const twice = payloadOf(RDB_TYPE.set, 6, [(out) => out.uint8(2), string('a'), string('a')]);
  const cut = payloadOf(RDB_TYPE.hash, 6, [(out) => out.uint8(2), string('a'), string('b')]);
  const empty = payloadOf(RDB_TYPE.list, 6, [(out) => out.uint8(0)]);
  const unknown = payloadOf(99, 14, [string('a')]);
  const held = engine.keyspace.heldBytes;
  for (const payload of [twice, cut, empty, unknown]) {
    expect(engine.call('RESTORE', 'k', '0', payload, 'REPLACE')).toBe(BAD);
    expect(engine.call('GET', 'k')).toBe('$3\r\nold\r\n');
  }
  expect(engine.keyspace.heldBytes).toBe(held);
});

test('RESTORE of valid and corrupt payloads in every encoding is replicated and can be undone', () => {
  for (const seed of seeds(15)) {
    const random = new Prng(seed);
    const engine = new Engine();
    engine.call('SET', 'k', 'old');
    engine.keyspace.committed(1);
    const before = engine.keyspace.digest();
    engine.keyspace.openBatch = 2;
    for (const { payload } of drawSamples(random)) {
      if (random.chance(0.3)) payload[1 + random.below(payload.length - 1)] ^= 1;
      engine.call('RESTORE', random.chance(0.7) ? 'k' : 'l', '0', payload, 'REPLACE');
    }
    expect([seed, engine.replica().digest()]).toEqual([seed, engine.keyspace.digest()]);
    expect(engine.keyspace.undo(1)).toBe(true);
    expect([seed, engine.keyspace.digest()]).toEqual([seed, before]);
  }
});

test.each([
  [7, 9, 'a module value'],
  [28, 14, 'a Redis array'],
  [243, 14, 'a value with module metadata'],
  [33, 17, 'a value of type 33 of Redis RDB version 17'],
  [24, 81, 'a value of type 24 of Valkey RDB version 81'],
])('RESTORE names the unsupported type %i of version %i', (type, version, what) => {
  const reply = new Engine().call('RESTORE', 'k', '0', payloadOf(type, version, [string('a')]));
  expect(reply).toContain(`-ERR Bad data format: the payload holds ${what}, which`);
});

test('RESTORE accepts a known type of any version', () => {
  for (const version of [1, 15, 79, 81, 65_535]) {
    const payload = payloadOf(RDB_TYPE.string, version, [string('v')]);
    expect(new Engine().call('RESTORE', 'k', '0', payload)).toBe('+OK\r\n');
  }
});

test.each([
  [0, false],
  [14, false],
  [15, true],
  [17, true],
  [80, false],
])('RESTORE accepts a zero checksum in version %i: %s', (version, isAccepted) => {
  const payload = payloadOf(RDB_TYPE.string, version, [string('v')]).fill(0, -8);
  const restore = (): boolean => new Engine().call('RESTORE', 'k', '0', payload) === '+OK\r\n';
  expect(restore()).toBe(isAccepted);
  payload[payload.length - 1] = 1;
  expect(restore()).toBe(false);
});

test('the recent stream and hash encodings are restored, replicated and undone', () => {
  for (const [name, { payload }] of Object.entries(RECENT_SAMPLES)) {
    const engine = new Engine();
    const { keyspace } = engine;
    const empty = keyspace.digest();
    keyspace.openBatch = 2;
    expect([name, engine.call('RESTORE', 'k', '0', payload)]).toEqual([name, '+OK\r\n']);
    expect(engine.replica().digest()).toBe(keyspace.digest());
    expect(keyspace.undo(1)).toBe(true);
    expect(keyspace.digest()).toBe(empty);
  }
});

test.each([
  ['redis', 24, 12],
  ['valkey', 22, 80],
] as const)('with the engine %s, DUMP writes expiring fields as type %i', (name, type, version) => {
  const engine = new Engine();
  engine.engine = engineOf(name, '7.2');
  const { keyspace } = engine;
  // The field a of each sample expires at this time, and the field b does not expire.
  const expiresAtMs = 4_000_000_000_000;
  const hashes = Object.entries(RECENT_SAMPLES).filter(([sample]) => sample.endsWith('Hash'));
  for (const [, { payload }] of hashes) {
    keyspace.nowMs = expiresAtMs;
    engine.call('RESTORE', 'k', '0', payload, 'REPLACE');
    const timed = dumped(engine, 'k');
    expect([timed[0], timed.at(-10)]).toEqual([type, version]);
    engine.call('RESTORE', 'copy', '0', timed, 'REPLACE');
    expect(engine.call('HMGET', 'copy', 'a', 'b')).toBe('*2\r\n$1\r\n1\r\n$1\r\n2\r\n');
    keyspace.nowMs++;
    expect(engine.call('HKEYS', 'copy')).toBe('*1\r\n$1\r\nb\r\n');
    expect(dumped(engine, 'copy')[0]).toBe(RDB_TYPE.hash);
  }
});

test('a hash whose fields have all expired has no payload, and its old payload restores no key', () => {
  const engine = new Engine();
  engine.call('RESTORE', 'k', '0', RECENT_SAMPLES.valkeyHash.payload);
  engine.call('HDEL', 'k', 'b');
  const payload = dumped(engine, 'k');
  engine.keyspace.nowMs = 4_000_000_000_001;
  expect(engine.call('DUMP', 'k')).toBe('$-1\r\n');
  engine.call('SET', 'k', 'old');
  expect(engine.call('RESTORE', 'k', '0', payload, 'REPLACE')).toBe('+OK\r\n');
  expect(engine.call('EXISTS', 'k')).toBe(':0\r\n');
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
});

test('DUMP refuses a type that has no RDB form, which other generic commands accept', () => {
  onTestFinished(registerLabelsType());
  const engine = new Engine();
  addLabels(engine.keyspace, 'k', 'a', 3);
  expect(engine.call('DUMP', 'k')).toBe(
    '-ERR DUMP cannot serialize a value of type labels: the RDB format does not support it\r\n',
  );
  expect(engine.call('COPY', 'k', '{k}copy')).toBe(':1\r\n');
  expect(engine.call('RENAME', '{k}copy', '{k}new')).toBe('+OK\r\n');
  expect(engine.call('TYPE', '{k}new')).toBe('+labels\r\n');
  expect(engine.call('OBJECT', 'ENCODING', 'k')).toBe('$6\r\nlabels\r\n');
  expect(engine.call('MEMORY', 'USAGE', 'k')).toMatch(/^:\d+/);
  expect(engine.call('GET', 'k')).toMatch(/^-WRONGTYPE/);
});
