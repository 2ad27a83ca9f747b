/** Tests details that tools for Redis observe. The expected encodings are those of Redis 7.2. */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { TestHost } from '#node/session/testing/host.ts';

const LARGE = 'x'.repeat(8192);

test.each(
  [
    [-2, `RPUSH l ${'abcdefgh '.repeat(1000)}a`, 'listpack'],
    [-2, `RPUSH l ${'abcdefgh '.repeat(1000)}a;RPUSH l a`, 'quicklist'],
    [-2, `RPUSH l ${'1000000000 '.repeat(820)}a`, 'quicklist'],
    [5, `RPUSH l a ${LARGE}`, 'quicklist'],
    [5, `RPUSH l a b c;LSET l 0 ${LARGE}`, 'quicklist'],
    [3, 'RPUSH l a b c', 'listpack'],
    [3, 'RPUSH l a b c;LSET l 0 d', 'quicklist'],
  ].map(([limit, lines, encoding], row) => ({ row, limit, lines, encoding })),
)(
  'list $row with list-max-listpack-size $limit has the encoding $encoding',
  ({ limit, lines, encoding }) => {
    const host = new TestHost();
    const client = host.connect();
    host.keyspace.limits.listMaxListpackSize = Number(limit);
    for (const line of String(lines).split(';')) client.send(...line.split(' '));
    expect(client.send('OBJECT', 'ENCODING', 'l')).toContain(encoding);
  },
);

test('DUMP and RESTORE keep the idle times of consumers', () => {
  const host = new TestHost();
  const client = host.connect();
  const wait = (ms: number): void => {
    host.keyspace.nowMs = host.nowMs += ms;
  };
  wait(1000);
  client.send('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
  client.send('XADD', 's', '1', 'f', 'v');
  client.send('XREADGROUP', 'GROUP', 'g', 'reader', 'STREAMS', 's', '>');
  wait(300);
  client.send('XGROUP', 'CREATECONSUMER', 's', 'g', 'late');
  wait(200);
  const before = client.send('XINFO', 'CONSUMERS', 's', 'g');
  expect(before).toMatch(/idle\r\n:200\r.*idle\r\n:500\r/s);
  const dump = client.send('DUMP', 's');
  client.send('RESTORE', 'copy', 0, fromLatin1(dump.slice(dump.indexOf('\n') + 1, -2)));
  expect(client.send('XINFO', 'CONSUMERS', 'copy', 'g')).toBe(before);
});

test.each([
  ['7.4', [9, 7]],
  ['8.0', [2, 0]],
] as const)(
  'engine version %s reports the lags %j after unread entries are trimmed',
  (version, lags) => {
    const host = new TestHost();
    host.engine = engineOf('redis', version);
    const client = host.connect();
    const lag = (): number =>
      Number(/lag\r\n:(\d+)/.exec(client.send('XINFO', 'GROUPS', 's'))?.[1]);
    client.send('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    for (let id = 1; id <= 10; id++) client.send('XADD', 's', id, 'f', 'v');
    client.send('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 's', '>');
    client.send('XTRIM', 's', 'MAXLEN', 2);
    const before = lag();
    client.send('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>');
    expect([before, lag()]).toEqual(lags);
  },
);

test('large values and flushed keys are counted once each while they are freed in steps', () => {
  // A cold value needs no steps.
  const host = new TestHost(undefined, undefined, null);
  const client = host.connect();
  const { keyspace } = host;
  const members = Array.from({ length: 5000 }, (_, i) => `member ${i}`);
  const freeAll = (): void => {
    while (keyspace.freeSlice(1000));
  };
  client.send('SADD', 'large', ...members);
  client.send('SADD', 'small', 'a');
  client.send('UNLINK', 'large');
  client.send('UNLINK', 'small');
  expect(keyspace.lazyFreeCounts).toEqual({ pending: 1, freed: 0 });
  freeAll();
  client.send('SADD', 'large', ...members);
  client.send('SET', 'string', 'v');
  client.send('FLUSHALL');
  expect(keyspace.lazyFreeCounts).toEqual({ pending: 2, freed: 1 });
  freeAll();
  expect(keyspace.lazyFreeCounts).toEqual({ pending: 0, freed: 3 });
});
