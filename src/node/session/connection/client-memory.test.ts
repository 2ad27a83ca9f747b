/** The account of client memory, with real sessions. */
import { expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { CLOSED_DEFAULT, request, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { pass, slowReader, smallHost } from '#node/session/testing/client-memory.ts';
import { Prng } from '#base/prng.ts';
import { evictionRules } from '#node/shard/eviction.ts';

const KIB = 1024;
const MIB = KIB * KIB;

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

function setFree(host: TestHost, freeBytes: number, socketBytes = 0): void {
  host.serving.clientMemory.container = { freeBytes, socketBytes };
  host.serving.clientMemory.refresh();
}

test('the limit follows the free memory, and large requests take turns above half of it', () => {
  const host = new TestHost();
  const { clientMemory } = host.serving;
  host.serving.budget = { ...host.serving.budget, clientBytes: 128 * MIB, replyBytes: 48 * MIB };
  const limits = [1000, 100, 0].map((freeMib) => {
    setFree(host, freeMib * MIB);
    return clientMemory.limitBytes / MIB;
  });
  expect(limits).toEqual([64, 40, 8]);
  setFree(host, 100 * MIB);
  slowReader(host, 19 * MIB);
  expect(clientMemory.isTight).toBe(false);
  slowReader(host, 2 * MIB);
  expect([clientMemory.isTight, clientMemory.isOver]).toEqual([true, false]);
});

test('a connection is refused unless the free memory can hold the receive buffers of all', () => {
  const host = new TestHost();
  const { clientMemory } = host.serving;
  host.serving.budget = { ...host.serving.budget, clientBytes: 128 * MIB };
  for (let count = 0; count < 2048; count++) host.connect();
  const accepts = (freeMib: number, socketMib: number): boolean => {
    setFree(host, freeMib * MIB, socketMib * MIB);
    return clientMemory.hasCapacityFor(6 * KIB);
  };
  expect([accepts(53, 0), accepts(51, 0), accepts(21, 32), accepts(19, 99)]).toEqual([
    true,
    false,
    true,
    false,
  ]);
});

test.each([
  [60, '+OK'],
  [50, '-OOM too little free memory'],
])(
  'a large request causes a garbage collection, and with %i MiB free gets %s',
  (freeMib, reply) => {
    const host = new TestHost();
    const { clientMemory } = host.serving;
    host.limits = { ...host.limits, queryBufferBytes: 20 * MIB };
    const client = host.connect();
    const bytes = request('SET', 'k', 'v'.repeat(12 * MIB));
    client.raw(bytes.subarray(0, -1));
    clientMemory.measureContainer = (isNeeded) => ({
      freeBytes: isNeeded ? freeMib * MIB : 0,
      socketBytes: 0,
    });
    client.raw(bytes.subarray(-1));
    host.commit();
    expect(client.connection.take()).toContain(reply);
  },
);

test('after three seconds the largest stalled client is closed, and counts until its socket is closed', () => {
  const host = smallHost();
  const { clientMemory } = host.serving;
  const [small, large] = [slowReader(host, 350 * KIB), slowReader(host, 500 * KIB)];
  pass(host, 2960);
  expect(large.connection.state).toBe('open');
  pass(host, 80);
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

test('the reader of a write is closed last, and only if commands still cannot run', () => {
  const host = smallHost();
  const readers = [readerOf(host, 'INCR', 600 * KIB), readerOf(host, 'GET', 250 * KIB)];
  const states = () => readers.map(({ connection }) => connection.state);
  pass(host, 3100);
  expect(states()).toEqual(['open', 'destroyed']);
  readers[1].session.closed();
  pass(host, 100);
  readers.push(readerOf(host, 'INCR', 250 * KIB));
  pass(host, 2900);
  expect(states()).toEqual(['open', 'destroyed', 'open']);
  pass(host, 200);
  expect(states()).toEqual(['destroyed', 'destroyed', 'open']);
});

/** Clients that each ask for 100 KiB, which then stays in their sockets. */
function crowd(host: TestHost, count: number, depth = 1): TestClient[] {
  host.connect().send('SETRANGE', 'k', 100 * KIB, 'v');
  return Array.from({ length: count }, () => {
    const client = host.connect();
    client.connection.send = (_, start, end) =>
      void (client.connection.bufferedBytes += end - start);
    client.raw(Buffer.concat(Array(depth).fill(request('GET', 'k'))));
    return client;
  });
}

test.each([
  ['never read', 0, false],
  ['read slowly', KIB / 2, false],
  ['never read and overload the member', 0, true],
])('a crowd of clients that %s delays another client by one timeout', (_, readBytes, overloads) => {
  const host = smallHost();
  const clients = crowd(host, 60);
  const other = host.connect();
  expect(other.send('PING')).toBe('');
  pass(host, 3700, () => {
    for (const { connection, session } of clients) {
      if (connection.state === 'destroyed' && session.memory.state !== 'closed') {
        session.closed();
        // Waiting clients then lose their place, until the end of the iteration resumes them.
        host.serving.overloaded = overloads;
      }
      if (connection.bufferedBytes === 0) continue;
      connection.bufferedBytes = Math.max(0, connection.bufferedBytes - readBytes);
      if (connection.bufferedBytes === 0) session.drained();
    }
  });
  expect(other.connection.take()).toBe('+PONG\r\n');
});

test('a command behind a crowd of stalled pipelines runs after the first of them are closed', () => {
  const host = smallHost();
  const clients = crowd(host, 100, 3);
  const other = host.connect();
  other.send('PING');
  for (let waitedMs = 0; other.connection.take() === '' && waitedMs < 9000; waitedMs += 10) {
    pass(host, 10);
    for (const { connection, session } of clients)
      if (connection.state === 'destroyed') session.closed();
  }
  expect(host.serving.clientMemory.evictedCount).toBeGreaterThan(0);
  expect(host.serving.clientMemory.evictedCount).toBeLessThan(10);
});

test('clients that read in time stay connected, however long memory stays full', () => {
  const host = smallHost();
  const clients = crowd(host, 60);
  let replies = 0;
  pass(host, 10_000, () => {
    const client = clients.find(({ connection }) => connection.bufferedBytes > 0);
    if (client === undefined) return;
    clients.push(...clients.splice(clients.indexOf(client), 1));
    client.connection.bufferedBytes = 0;
    client.session.drained();
    host.turn();
    client.send('GET', 'k');
    replies++;
  });
  expect([replies, host.serving.clientMemory.evictedCount]).toEqual([1000, 0]);
});

test('a reply that does not fit into the free memory is an error at once, and changes nothing', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('SETRANGE', 'large', 9 * MIB, 'v');
  setFree(host, 0);
  pass(host, 10);
  expect(client.send('GETDEL', 'large')).toMatch(/^-ERR reply exceeds/);
  expect(client.send('EXISTS', 'large')).toBe(':1\r\n');
});

test('if buffers grow above the limit, clients are closed at once, those with NO-EVICT last', () => {
  const host = smallHost();
  const spared = host.connect();
  spared.send('CLIENT', 'NO-EVICT', 'ON');
  spared.connection.bufferedBytes = 700 * KIB;
  spared.session.memory.update();
  const others = [slowReader(host, 150 * KIB), slowReader(host, 300 * KIB)];
  expect([spared, ...others].map(({ connection }) => connection.state)).toEqual([
    'open',
    'open',
    'destroyed',
  ]);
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
  pass(host, 1000);
  administrator.send('CLIENT', 'UNPAUSE');
  pass(host, 100);
  expect([late, ...writers].filter(({ connection }) => connection.paused)).toHaveLength(0);
  expect(host.serving.clientMemory.evictedCount).toBe(0);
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
  expect([host.sessions.size, clientMemory.borrowedBytes]).toEqual([350, 700 * KIB]);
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
  clientMemory.measureContainer = () => {
    measuredCount++;
    return { freeBytes: 0, socketBytes: 0 };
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
])('a large transaction with %i free bytes', (freeBytes, reply) => {
  const host = new TestHost();
  host.limits = { ...host.limits, queryBufferBytes: 20 * KIB * KIB };
  const client = host.connect();
  client.send('MULTI');
  client.send('SET', 'k', new Uint8Array(10 * KIB * KIB));
  host.turn();
  setFree(host, freeBytes);
  expect(client.send('EXEC')).toMatch(reply);
});

test(`a request within its limit gets OOM if memory is short (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (const isTransaction of [false, true]) {
    const host = new TestHost();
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
      }
      return client.connection.take().replaceAll(/\+\w+\r\n/g, '');
    };
    setFree(host, 0);
    expect(send()).toMatch(/^-OOM too little free memory[^\n]*\n$/);
    expect(client.send('EXEC')).toMatch(isTransaction ? /^-EXECABORT/ : /^-ERR EXEC without/);
    expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
    setFree(host, 400 * MIB);
    expect(send()).toBe('');
    if (isTransaction) client.send('EXEC');
    expect(client.send('EXISTS', 'k')).toBe(':1\r\n');
  }
});

// With the fixed seed, an unknown command arrives just after the refusal.
test.each([SEED, 525_639_188])(
  'a transaction that does not fit causes one garbage collection (SEED=%i)',
  (seed) => {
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
      setFree(host, 0);
      let collections = 0;
      clientMemory.measureContainer = (isNeeded) => {
        collections += Number(isNeeded);
        return { freeBytes: 0, socketBytes: 0 };
      };
      let replies = '';
      for (let at = 0; at < bytes.length;) {
        const end = at + 1 + random.below(64 * KIB);
        client.raw(bytes.subarray(at, end));
        at = end;
        pass(host, 10);
        replies += client.connection.take();
      }
      const lines = replies.split('\r\n').slice(0, -1);
      expect(collections).toBeLessThanOrEqual(1);
      expect(lines).toHaveLength(sets.length + 2);
      expect(lines.at(-1)).toMatch(/^-EXECABORT/);
      expect(replies).toContain(hasTypo ? '-ERR unknown command' : '-OOM too little free memory');
      expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
    }
  },
);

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
  let usedBytes = 0;
  clientMemory.measureContainer = () => {
    ({ usedBytes } = clientMemory);
    return { freeBytes: 100 * MIB, socketBytes: 0 };
  };
  client.raw(input.subarray(-100));
  pass(host, 20);
  expect(Math.floor(usedBytes / MIB)).toBe(10);
});

test('a pipeline that stopped while memory was tight continues although its client reads nothing', () => {
  const host = smallHost();
  const [other, client] = [slowReader(host, 500 * KIB), slowReader(host, 100 * KIB)];
  client.raw(request('SET', 'k', new Uint8Array(20 * KIB)));
  expect(client.session.stopped).toBe(true);
  other.session.closed();
  pass(host, 1100);
  expect([client.connection.take(), client.connection.paused]).toEqual(['+OK\r\n', false]);
});

test('a client that has not logged in is closed without a wait', () => {
  const host = smallHost([CLOSED_DEFAULT]);
  const anonymous = slowReader(host, 850 * KIB);
  pass(host, 40);
  expect(anonymous.connection.state).toBe('destroyed');
});

test('input that a paused socket has read ahead holds no commands, because only commands free it', () => {
  const host = smallHost();
  const client = host.connect();
  Object.assign(client.connection, { memoryBytes: 820 * KIB });
  client.session.memory.update();
  expect(client.send('PING')).toBe('+PONG\r\n');
});

test('clients that hold all memory while they wait for more are closed after the timeout', () => {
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
  pass(host, 1000, watchMore);
  expect([other.send('PING'), clientMemory.evictedCount]).toEqual(['', 0]);
  pass(host, 2500, watchMore);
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
