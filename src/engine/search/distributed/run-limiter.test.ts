import { expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';

test('long queries that start over return complete results, and a short one overtakes them', () => {
  const host = new TestHost();
  const start = (line: string) => {
    const client = host.connect();
    const early = client.send(...line.split(' '));
    const finish = (): string => {
      while (client.session.blocked) host.turn();
      client.session.resume();
      return early + client.connection.take();
    };
    return { session: client.session, finish };
  };
  const writer = host.connect();
  for (let n = 0; n < 10_000; n++) writer.send('HSET', `k${n}`, 'n', `${n}`);
  start('FT.CREATE i SCHEMA n NUMERIC').finish();
  const query = 'FT.SEARCH i * NOCONTENT SORTBY n LIMIT 9000 1';
  const expected = start(query).finish();
  expect(expected).toContain('k9000');
  const long = Array.from({ length: 6 }, () => start(query));
  expect(start('FT.SEARCH i @n==7').finish()).toContain('k7');
  expect(long[5].session.blocked).toBe(true);
  for (const { finish } of long) expect(finish()).toBe(expected);
});
