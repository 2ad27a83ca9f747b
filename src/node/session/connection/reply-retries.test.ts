/** Tests that a reply which fits its limit waits for the memory of other replies (L3), and takes effect once (L1). */
import { expect, test } from 'vitest';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';
import { isRepeatable } from './reply-retries.ts';

const MIB = 2 ** 20;
const KEYS = Array.from({ length: 10 }, () => 'mib');
const TAKE = "return {redis.call('LPOP', 'queue'), redis.call('MGET', unpack(ARGV))}";

function pass(host: TestHost, durationMs: number, step?: () => void): void {
  for (let left = durationMs; left > 0; left -= 10) {
    step?.();
    host.nowMs += 10;
    host.member.tick();
    host.turn();
  }
}

/** Returns a member whose free memory affords replies of 8 MiB, because it is sending one of `unsentBytes`. */
function shortOfMemory(unsentBytes = 6 * MIB) {
  const host = new TestHost();
  host.clusterMode = false;
  const { serving } = host;
  serving.budget = {
    ...serving.budget,
    clientBytes: 80 * MIB,
    replyBytes: 12 * MIB,
    valueBytes: 8 * MIB,
  };
  const [reader, client, other] = [host.connect(), host.connect(), host.connect()];
  other.send('SET', 'mib', new Uint8Array(MIB));
  other.send('RPUSH', 'queue', 'a', 'b');
  const setUnsent = (bytes: number): void => {
    reader.connection.bufferedBytes = bytes;
    reader.session.memory.measure();
  };
  setUnsent(unsentBytes);
  serving.clientMemory.freeBytes = 20 * MIB;
  pass(host, 20);
  const free = (): void => {
    setUnsent(0);
    serving.clientMemory.freeBytes = 200 * MIB;
    pass(host, 50);
  };
  return { host, reader, client, other, setUnsent, free };
}

function transact(client: TestClient, ...commands: string[][]): string {
  for (const command of [['MULTI'], ...commands]) client.send(...command);
  return client.send('EXEC');
}

const FORMS = [
  ['a read', (client) => client.send('MGET', ...KEYS), 2],
  ['a reading transaction', (client) => transact(client, ['MGET', ...KEYS]), 2],
  ['a transaction', (client) => transact(client, ['LPOP', 'queue'], ['MGET', ...KEYS]), 1],
  ['a script', (client) => client.send('EVAL', TAKE, '0', ...KEYS), 1],
] as const satisfies [string, (client: TestClient) => string, number][];

test.for(FORMS)('%s waits alone for the memory of another reply', ([, send, left]) => {
  const { host, client, other, free } = shortOfMemory();
  expect(send(client) + client.send('PING')).toBe('');
  pass(host, 1000);
  expect([client.connection.take(), other.send('LLEN', 'queue')]).toEqual(['', ':2\r\n']);
  expect(host.serving.clientMemory.isStarved).toBe(true);
  free();
  const reply = client.connection.take();
  expect([reply[0], Math.floor(reply.length / MIB), reply.slice(-7)]).toEqual([
    '*',
    10,
    '+PONG\r\n',
  ]);
  expect(other.send('LLEN', 'queue')).toBe(`:${left}\r\n`);
});

test.for(FORMS)('%s is refused after 5 s if the other reader has stalled', ([, send]) => {
  const { host, client, other } = shortOfMemory();
  send(client);
  pass(host, 5100);
  expect(client.connection.take()).toMatch(/^-.*exceeds/);
  expect([client.send('PING'), other.send('LLEN', 'queue')]).toEqual(['+PONG\r\n', ':2\r\n']);
});

test.for(FORMS)('%s is refused at once if no reply will free memory', ([, send]) => {
  expect(send(shortOfMemory(0).client)).toMatch(/^-.*exceeds/);
});

test('the second run has the restored limit, although an earlier reply is still pending', () => {
  const { host, client, free } = shortOfMemory();
  host.durable = true;
  expect(client.send('LPOP', 'queue') + client.send('MGET', ...KEYS)).toBe('');
  free();
  host.durable = false;
  pass(host, 50);
  expect(client.connection.take().slice(0, 12)).toBe('$1\r\na\r\n*10\r\n');
});

test('no reply waits after a client was closed to free memory', () => {
  const { host, client, other } = shortOfMemory();
  expect(client.send('MGET', ...KEYS)).toBe('');
  const stalled = host.connect();
  stalled.connection.bufferedBytes = 100 * MIB;
  stalled.session.memory.update();
  expect(host.serving.clientMemory.evictedCount).toBeGreaterThan(0);
  stalled.session.closed();
  pass(host, 50);
  expect(client.connection.take()).toMatch(/^-ERR reply exceeds/);
  expect(other.send('MGET', ...KEYS)).toMatch(/^-ERR reply exceeds/);
});

test('the wait ends although large replies continue', () => {
  const { host, client, setUnsent } = shortOfMemory();
  let step = 0;
  const reading = (): void => setUnsent((5 + (step++ % 2)) * MIB);
  client.send('MGET', ...KEYS);
  pass(host, 29_000, reading);
  expect(client.connection.take()).toBe('');
  pass(host, 7000, reading);
  expect(client.connection.take()).toMatch(/^-ERR reply exceeds/);
});

/** Another client reads a reply of 30 MiB, whose buffer the socket frees only after the last byte. */
function waitBesideReader(freeMib: number, mibPerSecond: number) {
  const { host, reader, client, other, setUnsent, free } = shortOfMemory(0);
  const connection = Object.assign(reader.connection, { memoryBytes: 30 * MIB });
  host.serving.clientMemory.freeBytes = freeMib * MIB;
  setUnsent(30 * MIB);
  pass(host, 20);
  expect(host.serving.clientMemory.isOver).toBe(freeMib < 24);
  const reply = client.send('MGET', ...KEYS);
  pass(host, 7000, () => setUnsent(connection.bufferedBytes - (mibPerSecond * MIB) / 100));
  const early = reply + client.connection.take();
  // Other commands are not held for longer, however fast the reader is.
  expect([other.send('PING'), connection.state]).toEqual(['+PONG\r\n', 'open']);
  connection.memoryBytes = 0;
  free();
  return { early: early.slice(0, 18), late: client.connection.take().slice(0, 5) };
}

test.for([20, 24.5])('with %d MiB free, a reply waits only for a fast reader', (freeMib) => {
  for (const mibPerSecond of [2.5, 4])
    expect(waitBesideReader(freeMib, mibPerSecond)).toEqual({ early: '', late: '*10\r\n' });
  expect(waitBesideReader(freeMib, 0.5)).toEqual({ early: '-ERR reply exceeds', late: '' });
});

test.for([
  ['LMOVE', 'from', 'to', 'LEFT', 'LEFT'],
  ['RPOPLPUSH', 'from', 'from'],
  ['BLMOVE', 'from', 'to', 'LEFT', 'LEFT', '0'],
])('%s needs more free memory than a read of the same element', (command) => {
  for (const waits of [true, false]) {
    const { host, client, other, free } = shortOfMemory(waits ? 6 * MIB : 0);
    host.limits = { ...host.limits, queryBufferBytes: 16 * MIB };
    host.connect().send('RPUSH', 'from', new Uint8Array(8 * MIB));
    // The limit on other replies is not lowered.
    host.serving.clientMemory.freeBytes = 31 * MIB;
    pass(host, 20);
    expect(other.send('LINDEX', 'from', 0).slice(0, 8)).toBe('$8388608');
    other.handler.drained();
    expect(client.send(...command).slice(0, 18)).toBe(waits ? '' : '-ERR reply exceeds');
    expect(other.send('LLEN', 'from') + other.send('LLEN', 'to')).toBe(':1\r\n:0\r\n');
    free();
    expect(client.connection.take().slice(0, 8)).toBe(waits ? '$8388608' : '');
  }
});

test('a command that a second run would change is refused at once', () => {
  const { client } = shortOfMemory();
  expect(transact(client, ['SELECT', '0'], ['MGET', ...KEYS])).toMatch(/^-.*exceeds/);
  client.send('WATCH', 'queue');
  expect(transact(client, ['LPOP', 'queue'], ['MGET', ...KEYS])).toMatch(/^-EXECABORT/);
  expect(client.send('EXEC')).toMatch(/without MULTI/);
});

test.for(['FCALL', 'FCALL_RO'])('%s runs once, because its library has state', (name) => {
  const { client } = shortOfMemory();
  const callback = "function(_, keys) return redis.call('MGET', unpack(keys)) end";
  const code = `#!lua name=lib\nredis.register_function{function_name='get', callback=${callback}, flags={'no-writes'}}`;
  expect(client.send('FUNCTION', 'LOAD', code)).toContain('lib');
  expect(client.send(name, 'get', '0', ...KEYS)).toMatch(/^-.*exceeds/);
  expect(transact(client, [name, 'get', '0', ...KEYS])).toMatch(/-.*exceeds/);
});

test('no command that reads a search cursor or changes the connection runs again', () => {
  const repeated = new TestHost().node.commands.commands.filter(isRepeatable);
  const groups = repeated.map(({ spec }) => spec.group);
  expect(groups).toContain('string');
  expect(groups.filter((group) => ['connection', 'pubsub', 'server'].includes(group))).toEqual([]);
  expect(repeated.map(({ name }) => name)).not.toContain('ft.cursor');
});

const PUBLISHING = [
  "redis.call('PUBLISH', 'news', 'x') return redis.call('MGET', unpack(ARGV))",
  "redis.pcall('MGET', unpack(ARGV)) return redis.call('PUBLISH', 'news', 'x')",
  "redis.call('PUBLISH', 'news', 'x') local mib = redis.call('GET', 'mib') local all = {} for i = 1, #ARGV do all[i] = mib end return all",
];

test.for(PUBLISHING)('only a run that succeeds delivers its message: %s', (script) => {
  for (const waits of [true, false]) {
    const { client, other, free } = shortOfMemory(waits ? 6 * MIB : 0);
    other.send('SUBSCRIBE', 'news');
    expect(client.send('EVAL', script, '0', ...KEYS).slice(0, 1)).toBe(waits ? '' : '-');
    free();
    expect(other.connection.take().match(/message/g) ?? []).toHaveLength(waits ? 1 : 0);
  }
});

test('CLIENT REPLY SKIP applies to the run that succeeds', () => {
  const { client, free } = shortOfMemory();
  client.send('CLIENT', 'REPLY', 'SKIP');
  client.send('MGET', ...KEYS);
  free();
  expect(client.connection.take() + client.send('PING')).toBe('+PONG\r\n');
});
