/** Checks that the clients of a default member are served or closed in a burst, and never wait forever. */
import { describe, expect, test } from 'vitest';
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

  test('a client that writes ten times as many is closed and counted', async () => {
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
