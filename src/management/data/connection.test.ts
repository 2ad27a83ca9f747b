import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { BoundedConnection } from './connection.ts';

/** The server responds to the first request with these chunks. Null ends the stream. */
function connectTo(...chunks: (string | null)[]): BoundedConnection {
  const stream = new Duplex({
    read() {},
    write(_chunk, _encoding, done) {
      for (const chunk of chunks.splice(0)) this.push(chunk);
      done();
    },
  });
  return new BoundedConnection(stream, 'shop-0001-001');
}

test('an abandoned reply ends its pipeline and closes the connection', async () => {
  const connection = connectTo('+OK\r\n$900\r\nab');
  const limits = { stringBytes: 2, skippedBytes: 10 };
  const replies = await connection.request([['PING'], ['GET', 'a'], ['GET', 'b']], 5000, limits);
  expect(replies).toMatchObject([{ text: 'OK' }, { kind: 'bulk', length: 900 }]);
  expect(connection.isOpen).toBe(false);
});

test.each([
  [['+O', 'K\r\n'], true],
  [['+OK\r\n+ex'], false],
])('after the chunks %j, the connection is reusable: %s', async (chunks, isOpen) => {
  const connection = connectTo(...chunks);
  expect(await connection.request([['PING']], 5000)).toEqual([{ kind: 'status', text: 'OK' }]);
  expect(connection.isOpen).toBe(isOpen);
  connection.close();
});

test.each([
  [['$3\r\na', null], 5000, 'the connection closed'],
  [['$3\r\na'], 1, 'timed out after 0.001 s'],
])('an incomplete reply fails the request: %j', async (chunks, timeoutMs, reason) => {
  const request = connectTo(...chunks).request([['GET', 'a']], timeoutMs);
  await expect(request).rejects.toMatchObject({ reason });
});
