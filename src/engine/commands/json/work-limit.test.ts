import { expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';

const TOO_MUCH_WORK = /^-LIMIT the JSON command needs too much work/;

function records(count: number): string {
  const text = 'x'.repeat(1000);
  return JSON.stringify(Array.from({ length: count }, (_, id) => ({ text, id })));
}

test('the work limit grows with one large document, but not with the member or more keys', () => {
  const host = new TestHost();
  const send = (...args: string[]): string => host.connect().send(...args);
  const filter = '$[?(@.id==7 || @.id==-1)].id';
  expect(send('JSON.SET', 'large', '$', records(28_000))).toBe('+OK\r\n');
  expect(send('JSON.GET', 'large', filter)).toBe('$3\r\n[7]\r\n');
  send('JSON.SET', 'small', '$', records(1000));
  expect(send('JSON.MGET', ...Array<string>(28).fill('small'), filter)).toMatch(TOO_MUCH_WORK);
});

test('each change of JSON.MSET counts as work, and a refused command changes nothing', () => {
  const host = new TestHost();
  const changes = Array.from({ length: 15_000 }, () => ['k', '$.abcdefghijklmn', '1']).flat();
  expect(host.connect().send('JSON.MSET', 'k', '$', '{}', ...changes)).toMatch(TOO_MUCH_WORK);
  expect(host.keyspace.size).toBe(0);
});
