/** Tests the search commands that keep state between calls: cursors, synonyms and dictionaries. */
import { expect, test } from 'vitest';
import { readReply } from '#engine/search/testing/index-harness.ts';
import { OPEN_USER, TestHost } from '#node/session/testing/host.ts';

type Page = [[number, ...string[][]], number];

function start(documents = 0, body = 'pear') {
  const host = new TestHost([
    OPEN_USER,
    { ...OPEN_USER, name: 'app', accessString: 'on ~own:* +@all' },
  ]);
  const client = host.connect();
  host.limits = { ...host.limits, replyBytes: 300_000 };
  const send = (line: string) => {
    const early = client.send(...line.split(' '));
    while (client.session.blocked) {
      host.commit();
      host.search.run();
    }
    client.session.resume();
    const text = early + client.connection.take();
    return text.startsWith('-') ? text.trim() : readReply({ text, at: 0 });
  };
  send('FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC');
  for (let n = 0; n < documents; n++) send(`HSET d:${n} t pear n ${n} body ${body}`);
  /** Returns the first value of each row, by page. */
  const readAll = (options: string, between = () => {}) => {
    const pages: string[][] = [];
    for (
      let page = send(`FT.AGGREGATE i * ${options}`) as Page;
      ;
      page = send(`FT.CURSOR READ i ${page[1]}`) as Page
    ) {
      const [, ...rows] = page[0];
      pages.push(rows.map((row) => row[1]));
      if (page[1] === 0) return pages;
      between();
    }
  };
  return { host, send, readAll };
}

test('a cursor returns a result larger than the memory of a query, and each lasting key once while others change', () => {
  const { send, readAll } = start(300, 'x'.repeat(400));
  expect(send('FT.AGGREGATE i * LOAD 2 @__key @body')).toMatch(/too large/);
  let round = 0;
  const keys = readAll('LOAD 2 @__key @body WITHCURSOR COUNT 20', () => {
    send(`HSET d:${round++} n -1`);
    send(`HSET d:new${round} t pear`);
  }).flat();
  expect(new Set(keys).size).toBe(keys.length);
  expect(keys.filter((key) => !key.includes('new'))).toHaveLength(300);
});

test('a cursor pages through sorted and grouped rows', () => {
  const { readAll } = start(5);
  expect(readAll('SORTBY 2 @n DESC WITHCURSOR COUNT 2')).toEqual([['4', '3'], ['2', '1'], ['0']]);
  expect(readAll('APPLY @n%2 AS r GROUPBY 1 @r WITHCURSOR COUNT 1')).toEqual([['0'], ['1']]);
  expect(readAll('FILTER @n>9 WITHCURSOR')).toEqual([[]]);
});

test('a cursor belongs to its index, and ends when it is deleted or idle', () => {
  const { send, host } = start(5);
  const open = (options = '') => (send(`FT.AGGREGATE i * WITHCURSOR COUNT 1${options}`) as Page)[1];
  const [deleted, idle, kept] = [open(), open(' MAXIDLE 50'), open()];
  send('FT.CREATE own PREFIX 1 own: SCHEMA t TEXT');
  expect(send(`FT.CURSOR DEL i ${deleted}`)).toBe('OK');
  host.nowMs += 51;
  for (const name of [`i ${deleted}`, `i ${idle}`, `own ${kept}`])
    expect(send(`FT.CURSOR READ ${name}`)).toBe('-Cursor not found');
  expect(send(`FT.CURSOR READ i ${kept} COUNT 3`)).toEqual([[3, [], [], []], kept]);
  send('AUTH app any');
  expect(send(`FT.CURSOR READ i ${kept}`)).toMatch(/^-NOPERM/);
});

test('open cursors share a memory limit', () => {
  const { send } = start(40, 'x'.repeat(800));
  const open = () => send('FT.AGGREGATE i * LOAD 1 @body SORTBY 1 @n WITHCURSOR COUNT 1');
  const [, first] = open() as Page;
  open();
  expect(open()).toMatch(/open cursors .* limit/);
  send(`FT.CURSOR DEL i ${first}`);
  expect(open()).toHaveLength(2);
});

test('synonyms apply to existing documents and survive FT.ALTER', () => {
  const { send } = start(1);
  expect(send('FT.SYNUPDATE i fruit Pear apple')).toBe('OK');
  send('FT.SYNUPDATE i firm SKIPINITIALSCAN apple acme');
  send('FT.ALTER i SCHEMA ADD u TAG');
  expect(send('FT.SYNDUMP i')).toEqual([
    'apple',
    ['fruit', 'firm'],
    'pear',
    ['fruit'],
    'acme',
    ['firm'],
  ]);
  expect(
    ['apple', 'acme', 'apple VERBATIM'].map((query) => send(`FT.SEARCH i ${query} LIMIT 0 0`)),
  ).toEqual([[1], [0], [0]]);
});

test('FT.SPELLCHECK suggests words of the index and of dictionaries', () => {
  const { send } = start(2);
  expect(['FT.DICTADD w peer pea pea', 'FT.DICTDEL w pea no', 'FT.DICTDUMP w'].map(send)).toEqual([
    2,
    1,
    ['peer'],
  ]);
  expect(send('FT.SPELLCHECK i pear|pewr TERMS INCLUDE w')).toEqual([
    [
      'TERM',
      'pewr',
      [
        ['1', 'pear'],
        ['0', 'peer'],
      ],
    ],
  ]);
  expect(send('FT.SPELLCHECK i peer TERMS EXCLUDE w')).toEqual([]);
  expect(send('FT.SPELLCHECK i peer TERMS EXCLUDE no')).toMatch(/Dict does not exist/);
});

test('FT.MGET and FT.DEL reach only the documents of the index', () => {
  const { send } = start(1);
  send('HSET other t pear');
  expect(send('FT.MGET i other d:0')).toEqual([null, ['t', 'pear', 'n', '0', 'body', 'pear']]);
  expect(['FT.DEL i other', 'FT.DEL i d:0 DD', 'FT.GET i d:0', 'DBSIZE'].map(send)).toEqual([
    0,
    1,
    null,
    1,
  ]);
});

test('a transaction can create an index and search it', () => {
  const { send } = start();
  for (const line of [
    'MULTI',
    'FT.CREATE j SCHEMA t TEXT',
    'HSET k t pear',
    'FT.SEARCH j pear NOCONTENT',
  ])
    send(line);
  expect(send('EXEC')).toEqual(['OK', 1, [1, 'k']]);
});
