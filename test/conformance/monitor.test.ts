/** Checks that MONITOR shows the same commands as on real servers, in the same order and format. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { request, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { ORACLES } from './oracles.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

const END = 'the end';

/** The commands that one connection sends. Double quotes group words into one argument. */
const COMMANDS =
  `MULTI | SET k "a b" | get k | EXEC | AUTH u secret | AUTH secret | HELLO 2 AUTH default secret SETNAME x
  CLIENT SETNAME y | CLIENT LIST | CONFIG GET port | ACL SETUSER x >secret | ACL WHOAMI | nosuch x | GET | LPUSH k x
  WATCH k | UNWATCH | MULTI | DISCARD | BLPOP l 0.01 | RPUSH l 1 | BLPOP l 0 | MULTI | BLPOP l 0 | DBSIZE | EXEC | INFO server
  RESET | SUBSCRIBE x | UNSUBSCRIBE x | KEYS * | MULTI | GET k | NOSUCH | EXEC | CLUSTER INFO | CLUSTER KEYSLOT x | SLOWLOG LEN
  GET other | EXISTS other k | ECHO "" | MULTI | MONITOR | EXEC | EVALSHA ${'0'.repeat(40)} 0 | EVAL "" 0
  EVAL "redis.call('SET', KEYS[1], 'v') return redis.pcall('LPUSH', KEYS[1], 1)" 1 k | EVAL_RO "redis.call('GET')" 0
  MULTI | EVAL "return redis.call('GET', KEYS[1])" 1 k | EXEC | FCALL nosuch 0 | PING "${END}"`
    .split(/[|\n]/)
    .map((line) => [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word));

/** Removes the timestamp and client address from a MONITOR line. */
function withoutSender(line: string): string {
  return line.replace(/^\+\d{10}\.\d{6} \[0 (?:(lua)|[^ ]+:\d+)\] /, '$1');
}

describe.each(ORACLES)('compared with %s', (name) => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis(name);
  });
  afterAll(async () => {
    await server?.stop();
  });

  async function shownByServer(lines: readonly (readonly string[])[]): Promise<string[]> {
    const [monitor, client] = [
      await RedisConnection.open(server.port),
      await RedisConnection.open(server.port),
    ];
    await client.call('FLUSHALL');
    const shown: string[] = [];
    const isOver = new Promise<void>((resolve) => {
      monitor.onPush = (line) => {
        shown.push(withoutSender(line));
        if (line.includes(END)) resolve();
      };
    });
    await monitor.call('MONITOR');
    for (const line of lines) await client.call(...line);
    await isOver;
    monitor.close();
    client.close();
    return shown;
  }

  function shownHere(lines: readonly (readonly string[])[]): string[] {
    const host = new TestHost();
    const [monitor, client] = [host.connect(), host.connect()];
    expect(monitor.send('MONITOR')).toBe('+OK\r\n');
    for (const line of lines) {
      client.raw(request(...line.map((word) => Uint8Array.from(word, (one) => one.charCodeAt(0)))));
      pass(host, client);
    }
    return monitor.connection
      .take()
      .split(/(?<=\r\n)/)
      .map(withoutSender);
  }

  test('commands are shown in execution order, with secrets redacted', async () => {
    expect(shownHere(COMMANDS)).toEqual(await shownByServer(COMMANDS));
  });

  test('every byte value is quoted the same way', async () => {
    const bytes = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
    const lines = [['ECHO', bytes.join('')], ['ECHO', ...bytes].slice(0, 2), ['PING', END]];
    expect(shownHere(lines)).toEqual(await shownByServer(lines));
  });
});

/** Advances the clock so that a blocked command times out. */
function pass(host: TestHost, { session }: TestClient): void {
  if (!session.blocked) return;
  host.nowMs += 1000;
  host.runner.waker.wake(session, host.nowMs);
  session.resume();
}

test('a monitor sees a command when its reply is sent, and cannot access keys itself', () => {
  const host = new TestHost();
  host.durable = true;
  const [monitor, client] = [host.connect(), host.connect()];
  monitor.send('MONITOR');
  expect(client.send('SET', 'k', 'v')).toBe('');
  expect(monitor.connection.take()).toBe('');
  host.commit();
  expect(client.connection.take()).toBe('+OK\r\n');
  expect(withoutSender(monitor.connection.take())).toBe('"SET" "k" "v"\r\n');
  expect(monitor.send('GET', 'k')).toBe("-ERR Replica can't interact with the keyspace\r\n");
  expect(monitor.send('RESET')).toBe('+RESET\r\n');
  client.send('PING');
  expect(monitor.connection.take()).toBe('');
});
