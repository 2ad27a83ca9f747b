import { expect, test } from 'vitest';
import type { Connection } from '#clients/redis/connection.ts';
import { Client } from './client.ts';

test('a removed server fails one operation of a client, not one for each of its slots', async () => {
  let server = 'old';
  const connectionTo = (address: string) => ({
    get isOpen() {
      return address === server;
    },
    callAll: () => Promise.resolve([address]),
  });
  const client = new Client({
    guess: () => Promise.resolve(server),
    connect: (address) =>
      address === server
        ? Promise.resolve(connectionTo(address) as unknown as Connection)
        : Promise.reject(new Error('ECONNREFUSED')),
  });
  const readAll = async () => {
    const results = [];
    for (const key of ['a', 'b', 'c']) {
      const outcome = await client.send(key, [['GET', key]]);
      results.push(outcome.type === 'reply' ? outcome.value : outcome.type);
    }
    return results;
  };
  expect(await readAll()).toEqual(['old', 'old', 'old']);
  server = 'new';
  expect(await readAll()).toEqual(['refused', 'new', 'new']);
});
