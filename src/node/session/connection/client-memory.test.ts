/** The account of client memory, with real sessions. */
import { expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { request, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { Prng } from '#base/prng.ts';
import { evictionRules } from '#node/shard/eviction.ts';

const KIB = 1024;
const MIB = KIB * KIB;

/** Buffers may take 800 KiB, and grow by 250 KiB while no commands run. */
function smallHost(): TestHost {
  const host = new TestHost();
  host.serving.budget = {
    ...host.serving.budget,
    clientBytes: 1000 * KIB,
    replyBytes: 400 * KIB,
  };
  host.serving.clientMemory.refresh();
  return host;
}

/** A client whose socket holds this much unsent output. */
function slowReader(host: TestHost, bytes: number): TestClient {
  const client = host.connect();
  client.connection.bufferedBytes = bytes;
  client.session.memory.update();
  return client;
}

test('above the limit commands wait, and run when a client has read its replies', () => {
  const host = smallHost();
  const [reader, other] = [slowReader(host, 900 * KIB), host.connect()];
  expect(other.send('PING')).toBe('');
  reader.connection.bufferedBytes = 0;
  reader.session.drained();
  host.serving.clientMemory.resumeWaiting();
  expect(other.connection.take()).toBe('+PONG\r\n');
  expect(host.serving.clientMemory.evictedCount).toBe(0);
});

test.each([0, 50, 100, 190])(
  'large requests take turns before they occupy the %i MiB that keys may still take',
  (unusedMib) => {
    const host = new TestHost();
    const { clientMemory, settings } = host.serving;
    host.serving.budget = { ...host.serving.budget, clientBytes: 80 * MIB, replyBytes: 44 * MIB };
    settings.residentLimitBytes = unusedMib * MIB;
    // A full member would have 40 MiB beyond its reserve of two replies.
    clientMemory.freeBytes = (40 + 88 + unusedMib) * MIB;
    clientMemory.refresh();
    slowReader(host, 19 * MIB);
    expect(clientMemory.isInputTight).toBe(false);
    slowReader(host, 2 * MIB);
    expect([clientMemory.isInputTight, clientMemory.isOver]).toEqual([true, false]);
  },
);

test('a received request that waits for free memory asks for garbage collections', () => {
  const host = new TestHost();
  const { clientMemory } = host.serving;
  host.limits = { ...host.limits, queryBufferBytes: 20 * MIB };
  const client = host.connect();
  const bytes = request('SET', 'k', 'v'.repeat(12 * MIB));
  client.raw(bytes.subarray(0, -1));
  clientMemory.freeBytes = 50 * MIB;
  client.raw(bytes.subarray(-1));
  expect([client.session.parked, clientMemory.isStarved]).toEqual([true, true]);
  clientMemory.freeBytes = 60 * MIB;
  pass(host, 100);
  expect([client.session.parked, clientMemory.isStarved]).toEqual([false, false]);
  host.commit();
  expect(client.connection.take()).toBe('+OK\r\n');
});

function pass(host: TestHost, durationMs: number, step?: () => void): void {
  for (let left = durationMs; left > 0; left -= 10) {
    step?.();
    host.nowMs += 10;
    host.member.tick();
    host.turn();
  }
}

test('after two seconds the largest stalled client is closed, and counts until its socket is closed', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  const [small, large] = [slowReader(host, 400 * KIB), slowReader(host, 500 * KIB)];
  pass(host, 2000);
  expect(large.connection.state).toBe('open');
  pass(host, 40);
  expect([small.connection.state, large.connection.state]).toEqual(['open', 'destroyed']);
  expect([clientMemory.evictedCount, clientMemory.isOver]).toEqual([1, true]);
  large.session.closed();
  expect(clientMemory.isOver).toBe(false);
  small.session.closed();
  expect(clientMemory.usedBytes).toBe(0);
});

/** A client whose socket holds this much memory for the reply of its command. */
function readerOf(host: TestHost, command: string, bytes: number): TestClient {
  const client = host.connect();
  client.send(command, 'k');
  Object.assign(client.connection, { bufferedBytes: bytes, memoryBytes: bytes });
  client.session.memory.update();
  return client;
}

test.each(['GET', 'INCR'])(
  'a slow reader of %s stays connected, and holds other commands for five seconds',
  (command) => {
    const host = smallHost();
    host.serving.budget = { ...host.serving.budget, replyBytes: 4000 * KIB };
    const other = host.connect();
    other.send('SETRANGE', 'large', 3000 * KIB, 'v');
    const reader = readerOf(host, command, 4000 * KIB);
    const read = () => (reader.connection.bufferedBytes -= KIB);
    other.raw(Buffer.concat([request('GETDEL', 'large'), request('INCR', 'n')]));
    pass(host, 4900, read);
    expect(other.connection.take()).toBe('');
    pass(host, 200, read);
    expect(other.connection.take()).toMatch(/^-ERR reply exceeds .*\r\n:1\r\n$/);
    pass(host, 20_000, read);
    expect([reader.connection.state, other.send('INCR', 'n')]).toEqual(['open', ':2\r\n']);
    reader.session.closed();
    pass(host, 20);
    expect(other.send('GETDEL', 'large').length).toBeGreaterThan(3000 * KIB);
  },
);

test('if slow readers fill the rationed memory too, only those without the reply of a write are closed', () => {
  const host = smallHost();
  const readers = [readerOf(host, 'INCR', 4000 * KIB)];
  const read = () => readers.forEach(({ connection }) => void (connection.bufferedBytes -= KIB));
  pass(host, 5100, read);
  readers.push(readerOf(host, 'GET', 1500 * KIB));
  pass(host, 8100, read);
  expect(readers.map(({ connection }) => connection.state)).toEqual(['open', 'destroyed']);
});

test('a stalled reader of the reply of a write has eight seconds, also after other evictions', () => {
  const host = smallHost();
  const stalled = slowReader(host, 900 * KIB);
  pass(host, 2100);
  stalled.session.closed();
  const { connection } = readerOf(host, 'INCR', 900 * KIB);
  pass(host, 7900);
  expect([stalled.connection.state, connection.state]).toEqual(['destroyed', 'open']);
  pass(host, 200);
  expect(connection.state).toBe('destroyed');
});

test('if buffers grow above the limit, clients are closed at once, those with NO-EVICT last', () => {
  const host = smallHost();
  const spared = host.connect();
  spared.send('CLIENT', 'NO-EVICT', 'ON');
  spared.connection.bufferedBytes = 700 * KIB;
  spared.session.memory.update();
  const others = [slowReader(host, 200 * KIB), slowReader(host, 300 * KIB)];
  expect([spared, ...others].map(({ connection }) => connection.state)).toEqual([
    'open',
    'destroyed',
    'destroyed',
  ]);
});

test('a client whose reply waits for its commit has not stalled', () => {
  const host = smallHost();
  const client = host.connect();
  client.send('SETRANGE', 'k', 900 * KIB, 'v');
  host.durable = true;
  client.send('GETDEL', 'k');
  pass(host, 20_000);
  expect(host.serving.clientMemory.isContended).toBe(true);
  host.commit();
  expect(client.connection.take().length).toBeGreaterThan(900 * KIB);
});

test('input that a pause holds closes no client, and a new connection can end the pause', () => {
  const host = smallHost();
  const [late, ...writers] = Array.from({ length: 40 }, () => host.connect());
  const set = request('SET', 'k', new Uint8Array(30 * KIB));
  late.send('CLIENT', 'PAUSE', 60_000, 'WRITE');
  for (const writer of writers) if (!writer.connection.paused) writer.raw(set);
  pass(host, 20_000);
  const administrator = host.connect();
  expect([late.connection.paused, administrator.connection.paused]).toEqual([true, false]);
  // A tunnel still delivers what was sent before the pause.
  late.raw(set.subarray(0, 20 * KIB));
  administrator.send('CLIENT', 'UNPAUSE');
  pass(host, 100);
  expect([late, ...writers].filter(({ connection }) => connection.paused)).toHaveLength(0);
  expect(host.serving.clientMemory.evictedCount).toBe(0);
});

test.each([5, 40, 300])(
  `the large requests of %i clients all run in bounded memory (SEED=${SEED})`,
  (count) => {
    const random = new Prng(SEED);
    const host = smallHost();
    const { clientMemory } = host.serving;
    const senders = Array.from({ length: count }, (_, at) => {
      const set = request('SET', 'k', new Uint8Array(random.below(200 * KIB)));
      const parts = at % 2 === 0 ? [set, set] : [request('MULTI'), set, set, request('EXEC')];
      return {
        client: host.connect(),
        rest: new Uint8Array(Buffer.concat([...parts, request('INCR', 'done')])),
      };
    });
    const quitter = host.connect();
    quitter.raw(request('SET', 'k', new Uint8Array(700 * KIB)).subarray(0, -1));
    let maxBytes = 0;
    pass(host, 100_000, () => {
      if (quitter.connection.state === 'destroyed') quitter.session.closed();
      for (const sender of senders) {
        if (sender.client.connection.paused || sender.rest.length === 0) continue;
        sender.client.raw(sender.rest.subarray(0, 16 * KIB));
        sender.rest = sender.rest.subarray(16 * KIB);
        maxBytes = Math.max(maxBytes, clientMemory.usedBytes - clientMemory.fixedBytes);
      }
    });
    expect(host.connect().send('INCR', 'done')).toBe(`:${count + 1}\r\n`);
    expect(maxBytes).toBeLessThan(2000 * KIB);
  },
);

test(`a request above the budget gets an error, and later ones run (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  const host = new TestHost();
  host.limits = {
    ...host.limits,
    bulkBytes: 2000,
    queryBufferBytes: 5000,
    skipsLargeRequests: true,
  };
  const client = host.connect();
  const value = '\r\nSET k 1\r\n'.repeat(100);
  const input = new Uint8Array(
    Buffer.concat([
      request('SET', 'k', value.repeat(2), 'EX', 60),
      request('RPUSH', 'k', ...Array(20).fill(value)),
      request('MULTI'),
      ...Array(6).fill(request('SET', 'k', value)),
      request('EXEC'),
      request('EXISTS', 'k'),
    ]),
  );
  for (let round = 0; round < 50; round++) {
    for (let at = 0; at < input.length;)
      client.raw(input.subarray(at, (at += 1 + random.below(2 ** random.below(13)))));
    expect(client.connection.take().replaceAll(/\+\w+\r\n/g, '')).toMatch(
      /^-.*bulk length.*\r\n-.*request exceeds.*\r\n-.*transaction exceeds.*\r\n-EXECABORT.*\r\n:0\r\n$/,
    );
  }
});

const LARGE = 'x'.repeat(100 * KIB);

test.each<[string, (client: TestClient) => unknown]>([
  ['an unfinished request', (client) => client.raw(request('SET', 'k', LARGE).subarray(0, -1))],
  ['a queued command', (client) => client.send('MULTI') + client.send('SET', 'k', LARGE)],
  ['a watched key', (client) => client.send('WATCH', LARGE)],
  ['a blocked command', (client) => client.send('BLPOP', LARGE, 0)],
  [
    'a tracked prefix',
    (client) => client.send('CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', LARGE),
  ],
])('%s counts until its connection closes', (_, act) => {
  const host = smallHost();
  const client = host.connect();
  act(client);
  expect(host.serving.clientMemory.usedBytes).toBeGreaterThan(LARGE.length);
  client.session.closed();
  expect(host.serving.clientMemory.usedBytes).toBe(0);
});

test('connections may borrow unused maxmemory, which keys then cannot use', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  const fill = (): void => {
    while (clientMemory.hasCapacityFor(6 * KIB)) host.connect();
    clientMemory.refresh();
  };
  fill();
  expect([host.sessions.size, clientMemory.borrowedBytes]).toEqual([233, 0]);
  host.node.settings.set('maxmemory', String(host.keyspace.heldBytes + 800 * KIB));
  fill();
  expect([host.sessions.size, clientMemory.borrowedBytes]).toEqual([333, 598 * KIB]);
});

test('connections borrow no maxmemory under an eviction policy', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  host.node.settings.set('maxmemory', String(100_000 * KIB));
  expect(clientMemory.hasCapacityFor(50_000 * KIB)).toBe(true);
  host.node.settings.set('maxmemory-policy', 'allkeys-lru');
  host.keyspace.eviction.rules = evictionRules(host.serving.settings);
  expect(clientMemory.hasCapacityFor(50_000 * KIB)).toBe(false);
});

test('growing buffers cause a measurement of the free memory before the next tick', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  host.serving.budget = { ...host.serving.budget, clientBytes: 80 * KIB * KIB };
  clientMemory.refresh();
  let measuredCount = 0;
  clientMemory.measureFreeBytes = () => {
    measuredCount++;
    return 0;
  };
  const readers = Array.from({ length: 3 }, () => slowReader(host, KIB * KIB));
  expect(measuredCount).toBe(0);
  while (readers.length < 12) readers.push(slowReader(host, KIB * KIB));
  expect(measuredCount).toBe(3);
  expect(clientMemory.isOver).toBe(true);
});

test.each([
  [100 * KIB * KIB, /^\*1/],
  [0, /^-EXECABORT .* OOM too little free memory/],
])('a large transaction waits for free memory, and ends with %i free bytes', (freeBytes, reply) => {
  const host = new TestHost();
  const { clientMemory } = host.serving;
  host.limits = { ...host.limits, queryBufferBytes: 20 * KIB * KIB };
  const client = host.connect();
  client.send('MULTI');
  client.send('SET', 'k', new Uint8Array(10 * KIB * KIB));
  host.turn();
  clientMemory.freeBytes = 0;
  expect(client.send('EXEC')).toBe('');
  expect(host.serving.waits.counts).toMatchObject({ memory: 1, shard: 0 });
  clientMemory.freeBytes = freeBytes;
  pass(host, 5100);
  expect(client.connection.take()).toMatch(reply);
  expect(host.serving.waits.count('memory')).toBe(0);
});

test(`a request within its limit gets OOM if memory stays short (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (const isTransaction of [false, true]) {
    const host = new TestHost();
    const { clientMemory } = host.serving;
    host.limits = { ...host.limits, queryBufferBytes: 20 * KIB * KIB, skipsLargeRequests: true };
    host.serving.budget = { ...host.serving.budget, clientBytes: 80 * KIB * KIB };
    const client = host.connect();
    const count = 100 + random.below(80);
    const whole = request('SET', 'k', LARGE.repeat(count));
    const pieces = isTransaction
      ? [request('MULTI'), ...Array(count).fill(request('SET', 'k', LARGE))]
      : Array.from({ length: count + 1 }, (_, at) =>
          whole.subarray(at * LARGE.length, (at + 1) * LARGE.length),
        );
    const send = (): string => {
      for (const piece of pieces) {
        client.raw(piece);
        pass(host, 10);
        if (clientMemory.requests.isStarved) pass(host, 5100);
      }
      return client.connection.take().replaceAll(/\+\w+\r\n/g, '');
    };
    clientMemory.freeBytes = 0;
    expect(send()).toMatch(/^-OOM too little free memory[^\n]*\n$/);
    expect(client.send('EXEC')).toMatch(isTransaction ? /^-EXECABORT/ : /^-ERR EXEC without/);
    expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
    clientMemory.freeBytes = 400 * KIB * KIB;
    expect(send()).toBe('');
    if (isTransaction) client.send('EXEC');
    expect(client.send('EXISTS', 'k')).toBe(':1\r\n');
  }
});

// With the fixed seed, an unknown command arrives just after the wait.
test.each([SEED, 525_639_188])('a transaction waits for memory only once (SEED=%i)', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 6; round++) {
    const host = new TestHost();
    const { clientMemory } = host.serving;
    host.limits = { ...host.limits, queryBufferBytes: 20 * MIB, skipsLargeRequests: true };
    host.serving.budget = { ...host.serving.budget, clientBytes: 80 * MIB };
    const client = host.connect();
    const valueBytes = 2 ** (10 + random.below(11));
    const sets = Array(Math.ceil((12 * MIB) / valueBytes)).fill(
      request('SET', 'k', 'v'.repeat(valueBytes)),
    );
    const hasTypo = round % 2 === 1;
    if (hasTypo) sets.splice(random.below(sets.length), 0, request('UNKNOWN'));
    const bytes = Buffer.concat([request('MULTI'), ...sets, request('EXEC')]);
    clientMemory.freeBytes = 0;
    let waits = 0;
    let replies = '';
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.below(64 * KIB);
      client.raw(bytes.subarray(at, end));
      at = end;
      pass(host, 10);
      if (clientMemory.requests.isStarved) {
        waits++;
        pass(host, 5100);
      }
      replies += client.connection.take();
    }
    const lines = replies.split('\r\n').slice(0, -1);
    expect(waits).toBeLessThanOrEqual(1);
    expect(lines).toHaveLength(sets.length + 2);
    expect(lines.at(-1)).toMatch(/^-EXECABORT/);
    expect(replies).toContain(hasTypo ? '-ERR unknown command' : '-OOM too little free memory');
    expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
  }
});

test('EXEC measures the free memory after the input of a large command is freed', () => {
  const host = new TestHost();
  const { clientMemory } = host.serving;
  host.limits = { ...host.limits, queryBufferBytes: 20 * KIB * KIB };
  const client = host.connect();
  const input = new Uint8Array(
    Buffer.concat([
      request('MULTI'),
      request('SET', 'k', new Uint8Array(10 * KIB * KIB)),
      request('EXEC'),
    ]),
  );
  client.raw(input.subarray(0, -100));
  clientMemory.measureFreeBytes = () => 0;
  client.raw(input.subarray(-100));
  pass(host, 20);
  expect(host.serving.waits.count('memory')).toBe(1);
  expect(clientMemory.usedBytes).toBeLessThan(11 * KIB * KIB);
});

test('a pipeline that stopped while memory was tight continues although its client reads nothing', () => {
  const host = smallHost();
  const [other, client] = [slowReader(host, 500 * KIB), slowReader(host, 100 * KIB)];
  client.raw(request('SET', 'k', new Uint8Array(20 * KIB)));
  expect(client.connection.paused).toBe(true);
  other.session.closed();
  pass(host, 1100);
  expect([client.connection.take(), client.connection.paused]).toEqual(['+OK\r\n', false]);
});

test('a client that has made progress keeps its two seconds after other evictions', () => {
  const host = smallHost();
  const stalled = slowReader(host, 900 * KIB);
  pass(host, 2100);
  stalled.session.closed();
  const { connection } = readerOf(host, 'GET', 900 * KIB);
  pass(host, 700, () => (connection.bufferedBytes -= 10 * KIB));
  pass(host, 1800);
  expect([stalled.connection.state, connection.state]).toEqual(['destroyed', 'open']);
});

test('a subscriber whose messages wait for memory has not stalled', () => {
  const host = smallHost();
  const [subscriber, publisher] = [host.connect(), host.connect()];
  subscriber.send('SUBSCRIBE', 'news');
  const { connection } = readerOf(host, 'INCR', 750 * KIB);
  publisher.send('PUBLISH', 'news', LARGE);
  pass(host, 5200, () => (connection.bufferedBytes -= KIB));
  expect(subscriber.connection.take().length).toBeGreaterThan(LARGE.length);
});

test('input that a paused socket has read ahead holds no commands, because only commands free it', () => {
  const host = smallHost();
  const client = host.connect();
  Object.assign(client.connection, { memoryBytes: 820 * KIB });
  client.session.memory.update();
  expect(client.send('PING')).toBe('+PONG\r\n');
});

test('clients that hold all memory while they wait for more are closed after 20 seconds', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  // Each stays within the amount that WATCH always accepts.
  const watchers = Array.from({ length: 300 }, () => host.connect());
  const other = host.connect();
  let round = 0;
  const watchMore = (): void => {
    round++;
    for (const client of watchers) {
      if (client.connection.state !== 'open') client.session.closed();
      else if (!client.session.input.stopped) client.send('WATCH', `{t}${round % 7}`);
    }
  };
  pass(host, 15_000, watchMore);
  expect([other.send('PING'), clientMemory.evictedCount]).toEqual(['', 0]);
  pass(host, 12_000, watchMore);
  expect(other.connection.take()).toBe('+PONG\r\n');
});

test.each([1, 10, 100])(
  'clients that keep watching %i more keys delay no other client',
  (count) => {
    const host = smallHost();
    const watchers = Array.from({ length: 50 }, () => host.connect());
    const other = host.connect();
    const replies = new Set<string>();
    let key = 0;
    pass(host, 500, () => {
      for (const client of watchers)
        replies.add(client.send('WATCH', ...Array.from({ length: count }, () => `{t}${key++}`)));
      expect(other.send('WATCH', 'k')).toBe('+OK\r\n');
    });
    expect([...replies]).toEqual(['+OK\r\n', expect.stringMatching(/^-OOM .* watched keys/)]);
    expect(host.serving.clientMemory.evictedCount).toBe(0);
  },
);

test('the transaction after a refused WATCH aborts, and the next one runs', () => {
  const host = smallHost();
  for (let at = 0; at < 5; at++) host.connect().send('WATCH', LARGE);
  const client = host.connect();
  const increment = () => client.send('MULTI') + client.send('INCR', 'k') + client.send('EXEC');
  expect(client.send('WATCH', LARGE)).toMatch(/^-OOM/);
  expect(increment()).toBe('+OK\r\n+QUEUED\r\n*-1\r\n');
  expect(increment()).toBe('+OK\r\n+QUEUED\r\n*1\r\n:1\r\n');
});
