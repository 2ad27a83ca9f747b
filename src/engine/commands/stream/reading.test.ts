import { expect, test } from 'vitest';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

/** Creates a host with an empty stream `s` and a group `g`, and a client that writes. */
function setUp(): { host: TestHost; writer: TestClient } {
  const host = new TestHost();
  const writer = host.connect();
  expect(writer.send('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')).toBe('+OK\r\n');
  return { host, writer };
}

/** Blocks a client on the next entry of `s`, with XREAD or as a consumer of `g`. */
function waiting(host: TestHost, consumer = '', ...options: string[]): () => string[] {
  const client = host.connect();
  const group = consumer === '' ? ['XREAD'] : ['XREADGROUP', 'GROUP', 'g', consumer];
  const after = consumer === '' ? '$' : '>';
  expect(client.send(...group, ...options, 'BLOCK', '0', 'STREAMS', 's', after)).toBe('');
  return () => client.connection.take().match(/\d+-\d+|^-[A-Z]+|^[*]-1/g) ?? [];
}

test('a new entry goes to every blocked XREAD and to the longest-waiting consumer of each group', () => {
  const { host, writer } = setUp();
  const readers = [waiting(host), waiting(host, 'c1'), waiting(host, 'c2'), waiting(host)];
  writer.send('XADD', 's', '1-1', 'f', 'v');
  expect(readers.map((take) => take())).toEqual([['1-1'], ['1-1'], [], ['1-1']]);
  writer.send('XADD', 's', '2-1', 'f', 'v');
  expect(readers.map((take) => take())).toEqual([[], [], ['2-1'], []]);
});

test('blocked consumers of a group share the entries that a transaction adds', () => {
  const { host, writer } = setUp();
  const readers = [waiting(host, 'c1', 'COUNT', '1'), waiting(host, 'c2'), waiting(host, 'c3')];
  writer.send('MULTI');
  for (const id of ['1-1', '2-1', '3-1']) writer.send('XADD', 's', id, 'f', 'v');
  writer.send('EXEC');
  expect(readers.map((take) => take())).toEqual([['1-1'], ['2-1', '3-1'], []]);
});

test('an entry that is added and deleted in one transaction wakes no reader', () => {
  const { host, writer } = setUp();
  const readers = [waiting(host), waiting(host, 'c1')];
  writer.send('MULTI');
  writer.send('XADD', 's', '1-1', 'f', 'v');
  writer.send('XDEL', 's', '1-1');
  writer.send('EXEC');
  expect(readers.map((take) => take())).toEqual([[], []]);
  writer.send('XADD', 's', '2-1', 'f', 'v');
  expect(readers.map((take) => take())).toEqual([['2-1'], ['2-1']]);
});

test.each([
  ['DEL s', '-NOGROUP'],
  ['FLUSHALL', '-NOGROUP'],
  ['EXPIRE s 0', '-NOGROUP'],
  ['RENAME s {s}t', '-NOGROUP'],
  ['XGROUP DESTROY s g', '-NOGROUP'],
  ['SET s v', '-WRONGTYPE'],
])('%s ends a blocked XREADGROUP with %s and leaves XREAD blocked', (line, error) => {
  const { host, writer } = setUp();
  const readers = [waiting(host), waiting(host, 'c1')];
  writer.send(...line.split(' '));
  expect(readers.map((take) => take())).toEqual([[], [error]]);
});

test('a consumer stays blocked if a transaction deletes and recreates its group', () => {
  const { host, writer } = setUp();
  const reader = waiting(host, 'c1');
  writer.send('MULTI');
  writer.send('DEL', 's');
  writer.send('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
  writer.send('EXEC');
  expect(reader()).toEqual([]);
  writer.send('XADD', 's', '1-1', 'f', 'v');
  expect(reader()).toEqual(['1-1']);
});

test('XREAD and XREADGROUP do not block inside EXEC', () => {
  const { writer } = setUp();
  writer.send('MULTI');
  writer.send('XREAD', 'BLOCK', '0', 'STREAMS', 's', '$');
  writer.send('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>');
  expect(writer.send('EXEC')).toBe('*2\r\n*-1\r\n*-1\r\n');
});

test("reading a consumer's pending entries does not block, even if there are none", () => {
  const { writer } = setUp();
  const read = ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '0'];
  expect(writer.send(...read)).toBe('*1\r\n*2\r\n$1\r\ns\r\n*0\r\n');
});

test('consumer group changes do not abort a transaction that watches the stream', () => {
  const { host, writer } = setUp();
  const watcher = host.connect();
  writer.send('XADD', 's', '1-1', 'f', 'v');
  const transaction = (between: () => void): string => {
    watcher.send('WATCH', 's');
    between();
    watcher.send('MULTI');
    watcher.send('XLEN', 's');
    return watcher.send('EXEC');
  };
  const reading = transaction(() => {
    writer.send('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>');
    writer.send('XACK', 's', 'g', '1-1');
    writer.send('XGROUP', 'CREATE', 's', 'h', '0');
  });
  expect(reading).toBe('*1\r\n:1\r\n');
  expect(transaction(() => writer.send('XADD', 's', '2-1', 'f', 'v'))).toBe('*-1\r\n');
  expect(transaction(() => writer.send('XGROUP', 'CREATE', 't', 'h', '0', 'MKSTREAM'))).toMatch(
    /:2/,
  );
});
