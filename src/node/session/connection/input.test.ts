import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { request, TestHost } from '#node/session/testing/host.ts';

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
