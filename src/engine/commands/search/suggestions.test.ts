import { expect, test } from 'vitest';
import { readReply } from '#engine/search/testing/index-harness.ts';
import { TestHost } from '#node/session/testing/host.ts';

function start(...lines: string[]) {
  const client = new TestHost().connect();
  const send = (line: string) => {
    const text = client.send(...line.split(' '));
    return text.startsWith('-') ? text : readReply({ text, at: 0 });
  };
  return { send, replies: lines.map(send) };
}

test('suggestions rank by score and length, ignore case, and put an exact match first', () => {
  const { send, replies } = start(
    'FT.SUGADD s Hello 3',
    'FT.SUGADD s helicopter 3',
    'FT.SUGADD s hel 0.1',
    'FT.SUGADD s yellow 9',
    'FT.SUGADD s hem 9',
  );
  expect(replies).toEqual([1, 2, 3, 4, 5]);
  expect(send('FT.SUGGET s HEL')).toEqual(['hel', 'Hello', 'helicopter']);
  expect(send('FT.SUGGET s hE MAX 2 WITHSCORES')).toEqual(['hem', '6.36396103068', 'Hello', '1.5']);
  for (const prefix of ['hxllo', 'hllo', 'heello'])
    expect(send(`FT.SUGGET s ${prefix} FUZZY`)).toEqual(['Hello']);
  expect(send('FT.SUGGET none a')).toEqual([]);
});

test('adding a suggestion again replaces its score, and keeps its payload and the expiry of the key', () => {
  const { send } = start('FT.SUGADD s abcd 1 PAYLOAD p', 'EXPIRE s 100');
  expect(
    ['FT.SUGADD s abcd 3', 'FT.SUGADD s abcd 3', 'FT.SUGADD s abcd 1 INCR', 'TTL s'].map(send),
  ).toEqual([1, 1, 1, 100]);
  send('FT.SUGADD s ABCD 2');
  expect(send('FT.SUGGET s a WITHSCORES WITHPAYLOADS')).toEqual([
    'abcd',
    '2',
    'p',
    'ABCD',
    '1',
    null,
  ]);
  expect(
    ['FT.SUGDEL s abc', 'FT.SUGDEL s abcd', 'FT.SUGLEN s', 'FT.SUGDEL s ABCD', 'EXISTS s'].map(
      send,
    ),
  ).toEqual([0, 1, 1, 1, 0]);
});

test('other values and bad arguments are refused', () => {
  const { send } = start('ZADD z 0 a', 'SET k v');
  for (const line of ['FT.SUGADD z a 1', 'FT.SUGGET z a', 'FT.SUGLEN k', 'FT.SUGDEL k a'])
    expect(send(line)).toMatch(/^-WRONGTYPE/);
  for (const line of [
    'FT.SUGADD s a x',
    'FT.SUGADD s a\0 1',
    'FT.SUGADD s a 1 NOW',
    'FT.SUGGET s a MAX 0',
  ])
    expect(send(line)).toMatch(/^-ERR/);
  expect(send('DBSIZE')).toBe(2);
});

test('the best of several thousand suggestions keep the order of their texts on a tie', () => {
  const { send } = start(
    ...Array.from({ length: 2500 }, (_, i) => `FT.SUGADD s a${1000 + i} ${i % 900}`),
  );
  expect(send('FT.SUGGET s a MAX 3')).toEqual(['a1899', 'a2799', 'a1898']);
  expect(send('FT.SUGGET s a MAX 1000')).toHaveLength(1000);
});
