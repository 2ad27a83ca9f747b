/** A command that one write has woken gets its data, whatever is sent next and however long it has to wait. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { EVICTION_POLICIES } from '#storage/keyspace/memory/eviction.ts';
import { MAX_SERVED_PER_TURN } from '#node/session/blocking/wait-queues.ts';
import { pass } from '#node/session/testing/client-memory.ts';
import { request, type TestClient, TestHost } from '#node/session/testing/host.ts';

const KIB = 1024;
const ENTRY = 'e'.repeat(100 * KIB);

function smallHost(clientBytes = 1000 * KIB): TestHost {
  const host = new TestHost();
  host.clusterMode = false;
  host.serving.budget = { ...host.serving.budget, clientBytes };
  host.serving.settings.residentLimitBytes = 0;
  host.serving.clientMemory.refresh();
  return host;
}

/** Commands are separated by commas. */
function pipeline(client: TestClient, commands: string): void {
  const requests = commands.split(', ').map((command) => request(...command.split(' ')));
  client.raw(Buffer.concat(requests));
}

/** A blocked client whose reply stays in its socket until {@link readAll}. */
function blocked(host: TestHost, command: string): TestClient {
  const client = host.connect();
  const { connection } = client;
  pipeline(client, command);
  const send = connection.send.bind(connection);
  connection.send = (bytes, start, end) => {
    connection.bufferedBytes += end - start;
    send(bytes, start, end);
  };
  return client;
}

function readAll(host: TestHost, clients: readonly TestClient[]): void {
  for (const { connection, handler } of clients) {
    if (connection.bufferedBytes === 0) continue;
    connection.bufferedBytes = 0;
    handler.drained();
  }
  host.nowMs++;
  host.turn();
}

/** Each takes the data of the readers of `s`, or that of the worker on `job`. `#` is their database. */
const THIEVES = [
  'DEL s',
  'UNLINK other job',
  'LPOP job',
  'BLPOP other job 0.001',
  'XTRIM s MAXLEN 0',
  'RENAME s other',
  'SET job 1',
  'MOVE job 5',
  'FLUSHDB',
  'SWAPDB 0 3',
  "EVAL return(redis.call('DEL','job')) 0",
  "EVAL return(redis.call('DEL','s')) 1 other",
  'MULTI, GET other, LPOP job, EXEC',
  'SELECT 5, MULTI, SELECT #, DEL s, EXEC',
  'SELECT 5, SET other 1, COPY other job DB # REPLACE',
];

test.for([
  ['client memory is full', ENTRY, 20, 1000 * KIB, 1],
  ['they are too many for one iteration', 'entry', 2 * MAX_SERVED_PER_TURN + 1, Infinity, 5],
] as const)(
  `no write overtakes woken commands if %s (SEED=${SEED})`,
  ([, entry, fewest, clientBytes, step]) => {
    const random = new Prng(SEED);
    for (let at = random.below(step); at < THIEVES.length; at += step) {
      const thief = THIEVES[at];
      const host = smallHost(clientBytes);
      const database = String(3 * random.below(2));
      const select = `SELECT ${database}`;
      const readers = Array.from({ length: fewest + random.below(30) }, () =>
        blocked(host, `${select}, XREAD BLOCK 1 STREAMS s $`),
      );
      const worker = blocked(host, `${select}, BLPOP job 0.001`);
      const writer = host.connect();
      const other = random.below(2) === 0 ? writer : host.connect();
      const write = `${select}, MULTI, XADD s * field ${entry}, RPUSH job x, EXEC`;
      const theft = `${select}, ${thief.replace('#', database)}`;
      // The data arrives just before the member would end the commands for their timeouts.
      host.nowMs += 2;
      if (other === writer) pipeline(writer, `${write}, ${theft}, ECHO done`);
      else pipeline(writer, write);
      if (other !== writer) pipeline(other, `${theft}, ECHO done`);
      for (let turn = 0; turn < 30; turn++) readAll(host, readers);

      const missed = readers.filter(({ connection }) => !connection.take().includes(entry));
      expect([thief, missed.length]).toEqual([thief, 0]);
      expect([thief, worker.connection.take()]).toEqual([thief, expect.stringContaining('job')]);
      expect(`${thief}${other.connection.take()}`).toMatch(/^(?!.*\n-).*done\r\n$/s);
    }
  },
);

function overloadedByReaders(): { host: TestHost; readers: TestClient[] } {
  const host = smallHost();
  const readers = Array.from({ length: 100 }, () => blocked(host, 'XREAD BLOCK 0 STREAMS s $'));
  host.connect().send('XADD', 's', '*', 'field', ENTRY);
  return { host, readers };
}

test.for([
  'XLEN s',
  'MULTI, XLEN s, GET other, EXEC',
  'EVAL_RO return(1) 0',
  'PUBLISH channel message',
])('%s does not wait for all woken commands', (commands) => {
  const { host, readers } = overloadedByReaders();
  const [client, held] = [host.connect(), host.connect()];
  pipeline(held, 'DEL s');
  pipeline(client, `${commands}, ECHO done`);
  for (let turn = 0; turn < 3; turn++) readAll(host, readers);
  expect(client.connection.take()).toContain('done');
  expect([held.connection.take(), readers.at(-1)?.session.blocked]).toEqual(['', true]);
});

test('all writes wait, and run in order when the woken clients have left', () => {
  const { host, readers } = overloadedByReaders();
  const [first, second] = [host.connect(), host.connect()];
  pipeline(first, 'FLUSHALL');
  pipeline(second, 'INCR n');
  readAll(host, readers);
  expect([first.session.parked, second.session.parked]).toEqual([true, true]);
  for (const { handler } of readers) handler.closed();
  host.turn();
  expect([first.connection.take(), second.connection.take()]).toEqual(['+OK\r\n', ':1\r\n']);
});

test('woken clients that never read delay a write by one timeout', () => {
  const { host, readers } = overloadedByReaders();
  const writer = host.connect();
  pipeline(writer, 'INCR n');
  pass(host, 4500, () => {
    for (const { connection, session } of readers)
      if (connection.state === 'destroyed') session.closed();
  });
  expect(writer.connection.take()).toBe(':1\r\n');
});

test.for(['client memory', 'CLIENT PAUSE'])(
  'only the timeouts of woken commands wait for %s',
  (cause) => {
    const isPaused = cause === 'CLIENT PAUSE';
    const host = smallHost(isPaused ? Infinity : undefined);
    const readers = Array.from({ length: isPaused ? MAX_SERVED_PER_TURN : 30 }, () =>
      blocked(host, 'XREAD BLOCK 1 STREAMS s $'),
    );
    const [first, second, unrelated] = ['other job', 'job', 'other'].map((keys) =>
      blocked(host, `BLPOP ${keys} 0.001`),
    );
    const write = `MULTI, XADD s * field ${isPaused ? 'entry' : ENTRY}, RPUSH job x, EXEC`;
    pipeline(host.connect(), isPaused ? `${write}, CLIENT PAUSE 1000 WRITE` : write);
    const replies = () => [first, second, unrelated].map(({ connection }) => connection.take());
    host.nowMs += 999;
    host.turn();
    expect(replies()).toEqual(['', '', '*-1\r\n']);
    for (let turn = 0; turn < 60; turn++) readAll(host, readers);
    expect(replies()).toEqual(['*2\r\n$3\r\njob\r\n$1\r\nx\r\n', '*-1\r\n', '']);
  },
);

/** Returns the replies of the clients after all of them have read what they can. */
function repliesOf(host: TestHost, clients: readonly TestClient[]): string[] {
  for (let turn = 0; turn < 40; turn++) {
    readAll(host, clients);
    host.member.tick();
  }
  return clients.map(({ connection }) => connection.take());
}

/** Each would delete a key that has expired, or evict one. */
const DELETERS = [
  'PING',
  'EXISTS s job',
  'SCAN 0',
  'RANDOMKEY',
  'WATCH s job',
  'MULTI, XLEN s, LLEN job, INCR other, EXEC',
  'XREAD BLOCK 1 STREAMS s $',
  'CLIENT PAUSE 5',
];

test(`a key does not expire before the commands that it woke have run (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (const deleter of DELETERS) {
    const host = smallHost();
    const readers = Array.from({ length: 20 + random.below(30) }, () =>
      blocked(host, 'XREAD BLOCK 0 STREAMS s $'),
    );
    const worker = blocked(host, 'BLMOVE job done LEFT LEFT 0');
    const [writer, other] = [host.connect(), host.connect()];
    const ttlMs = 1 + random.below(5);
    const expire = `PEXPIRE s ${ttlMs}, PEXPIRE job ${ttlMs}, SET idle 1 PX ${ttlMs + 1}`;
    pipeline(writer, `MULTI, XADD s * field ${ENTRY}, RPUSH job x y, ${expire}, EXEC`);
    host.nowMs += 10;
    pipeline(other, deleter);

    const replies = repliesOf(host, [...readers, worker]);
    expect([deleter, replies.pop()]).toEqual([deleter, '$1\r\nx\r\n']);
    expect([deleter, replies.filter((reply) => !reply.includes(ENTRY))]).toEqual([deleter, []]);
    expect(other.connection.take()).not.toContain(ENTRY);
    expect([host.keyspace.size, host.keyspace.statistics.expired]).toEqual([
      deleter.includes('INCR') ? 2 : 1,
      3,
    ]);
  }
});

test.for(EVICTION_POLICIES.filter((policy) => policy !== 'noeviction'))(
  '%s evicts a key only after the commands that it woke have run',
  (policy) => {
    const host = smallHost();
    host.keyspace.eviction.rules = { policy, samples: 5, logFactor: 10, decayMinutes: 1 };
    const readers = Array.from({ length: 40 }, () => blocked(host, 'XREAD BLOCK 0 STREAMS s $'));
    pipeline(host.connect(), `SET other 1 EX 200, MULTI, XADD s * f ${ENTRY}, EXPIRE s 100, EXEC`);
    host.runOutOf('memory');
    host.keyspace.evictSlice(1, 10);
    expect(host.keyspace.size).toBe(1);
    expect(repliesOf(host, readers).filter((reply) => !reply.includes(ENTRY))).toEqual([]);
    host.keyspace.evictSlice(1, 10);
    expect(host.keyspace.size).toBe(0);
  },
);
