/** Checks that the clients of a default member are served or closed in a burst, and never wait forever. */
import { describe, expect, test } from 'vitest';
import { testTransport } from '#node/io/testing/paths.ts';
import { encode } from './raw-client.ts';
import { ROLES, standaloneForTests } from './standalone-cluster.ts';

const KEY = 'k'.repeat(52);
const VALUE = 'v'.repeat(60);
const THOUSAND_GETS = Buffer.concat(Array(1000).fill(encode('GET', KEY)));

const connectorTo = standaloneForTests();

describe.each(ROLES)('at the %s', { timeout: 120_000 }, (role) => {
  test('a client that writes 500,000 commands before it reads gets all replies', async () => {
    const client = await (await connectorTo(role))();
    await client.call('SET', KEY, VALUE);
    const { bytes: markBytes } = await client.exchange([]);
    await client.send(Array(500).fill(THOUSAND_GETS));
    const bytes = 500_000 * `$60\r\n${VALUE}\r\n`.length + markBytes;
    expect(await client.exchange([])).toMatchObject({ bytes, closed: false });
  });

  test('1,200 clients that send their first command together are all answered', async () => {
    const open = await connectorTo(role);
    const clients = await Array.fromAsync({ length: 1200 }, open);
    await clients[0].call('SET', KEY, VALUE);
    const replies = await Promise.all(clients.map((client) => client.call('STRLEN', KEY)));
    expect(new Set(replies)).toEqual(new Set([':60']));
  });

  test.each([testTransport().path].filter((path) => path === 'native'))(
    'on the %s path, a message of 1 MiB reaches 200 subscribers that do not read for two seconds',
    async () => {
      const open = await connectorTo(role);
      const [publisher, ...subscribers] = await Array.fromAsync({ length: 201 }, open);
      for (const one of subscribers)
        await one.exchange([encode('HELLO', 3), encode('SUBSCRIBE', role)]);
      expect(await publisher.call('PUBLISH', role, 'm'.repeat(1 << 20))).toBe(':200');
      await publisher.call('BLPOP', 'absent', 2);
      const received = await Promise.all(subscribers.map((one) => one.exchange([])));
      expect(received.filter(({ bytes, closed }) => bytes > 1 << 20 && !closed)).toHaveLength(200);
    },
  );

  test('a transaction reads and deletes a list of 55 MB', async () => {
    const client = await (await connectorTo(role))();
    await client.exchange(
      Array(55).fill(encode('RPUSH', 'events', ...Array(1000).fill('e'.repeat(1000)))),
    );
    const { bytes, tail } = await client.exchange([
      Buffer.from('MULTI\r\nLRANGE events 0 -1\r\nDEL events\r\nEXEC\r\n'),
    ]);
    expect(tail.slice(-5)).toBe('e\r\n:1');
    expect(bytes).toBeGreaterThan(55_000_000);
  });

  test('a transaction whose reply is too large is rolled back, with the long field that it removed', async () => {
    const open = await connectorTo(role);
    const client = await open();
    await client.call('HSET', 'hash', 'field', 'v'.repeat(5000));
    await client.call('SETRANGE', 'large', 1 << 20, 'v');
    const lines = ['MULTI', 'HDEL hash field', `MGET${' large'.repeat(200)}`, 'EXEC', ''];
    const { tail } = await client.exchange([Buffer.from(lines.join('\r\n'))]);
    expect(tail).toMatch(/-EXECABORT .* reply exceeds/);
    expect(await client.call('HSTRLEN', 'hash', 'field')).toBe(':5000');
  });

  test.each(['EVAL', 'FCALL'])('%s reads and deletes a list of 40 MB', async (command) => {
    const client = await (await connectorTo(role))();
    await client.exchange(
      Array.from({ length: 40 }, (_, batch) =>
        encode(
          'RPUSH',
          'events',
          ...Array.from({ length: 1000 }, (__, at) => `${batch}:${at}`.padEnd(1000, 'e')),
        ),
      ),
    );
    const script =
      "local all = redis.call('LRANGE', 'events', 0, -1) redis.call('DEL', 'events') return all";
    await client.call(
      'FUNCTION',
      'LOAD',
      'REPLACE',
      `#!lua name=events\nredis.register_function('take', function() ${script} end)`,
    );
    const reply = await client.call(command, command === 'EVAL' ? script : 'take', 0);
    expect(reply.slice(0, 100)).toMatch(/^\*40000\r/);
    expect(await client.call('INFO', 'memory')).toMatch(/^used_memory_vm_total:\d{1,7}\r/m);
  });

  test('32 clients each set a value of 5 MiB', async () => {
    const clients = await Array.fromAsync({ length: 32 }, await connectorTo(role));
    const request = encode('SET', 'blob', Buffer.alloc(5 << 20));
    const replies = await Promise.all(clients.map((client) => client.exchange([request])));
    expect(new Set(replies.map(({ head }) => head))).toEqual(new Set(['+OK']));
    await clients[0].call('DEL', 'blob');
  });

  test('a transaction of 45 MB runs', async () => {
    const client = await (await connectorTo(role))();
    const pushes = Buffer.concat(Array(1000).fill(encode('RPUSH', 'jobs', 'j'.repeat(1000))));
    await client.send([encode('MULTI'), ...Array(45).fill(pushes), encode('EXEC')]);
    expect((await client.exchange([encode('DEL', 'jobs')])).tail).toMatch(/:45000\r\n:1$/);
  });

  test('a script deletes 150,000 keys', async () => {
    const client = await (await connectorTo(role))();
    const prefix = 'a-queue-with-a-long-name:';
    for (let first = 0; first < 150_000; first += 5000) {
      const ids = Array.from({ length: 5000 }, (_, at) => `${first + at}`.padStart(36, '0'));
      await client.call('MSET', ...ids.flatMap((id) => [prefix + id, 1]));
      await client.call('ZADD', 'done', ...ids.flatMap((id) => [0, id]));
    }
    const script = `for _, id in ipairs(redis.call('ZRANGE', 'done', 0, -2)) do redis.call('DEL', ARGV[1] .. id) end
      return redis.call('ZREMRANGEBYRANK', 'done', 0, -2)`;
    expect(await client.call('EVAL', script, 0, prefix)).toBe(':149999');
  });

  test('a client that writes five million commands before it reads is closed and counted', async () => {
    const observer = await (await connectorTo('primary'))();
    const closed = async () =>
      Number(
        /query_buffer_limit_disconnections:(\d+)/.exec(await observer.call('INFO', 'stats'))?.[1] ??
          -1,
      );
    const before = await closed();
    const client = await (await connectorTo(role))();
    await client.call('SET', KEY, VALUE);
    await client.send(Array(5000).fill(THOUSAND_GETS));
    expect(await client.exchange([])).toMatchObject({ closed: true });
    expect(await closed()).toBe(before + 1);
  });
});
