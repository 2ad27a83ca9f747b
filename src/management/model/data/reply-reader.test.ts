import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { formatReply, indentJson } from './reply-format.ts';
import { ReplyReader } from './reply-reader.ts';

const LIMITS = { stringBytes: 4, values: 10, keptBytes: 100, skippedBytes: 10 };

/** Returns the complete replies, formatted. */
function readAll(wire: string, size = 3, reader = new ReplyReader()): string[] {
  const replies: string[] = [];
  for (let at = 0; at < wire.length; at += size) {
    reader.feed(utf8(wire.slice(at, at + size)));
    for (let reply = reader.read(LIMITS); reply !== null; reply = reader.read(LIMITS))
      replies.push(formatReply(reply));
  }
  return replies;
}

test.each([1, 2, 7, 100])('reads replies from chunks of %i bytes', (size) => {
  const wire =
    '*4\r\n:9223372036854775807\r\n*2\r\n$-1\r\n*0\r\n$0\r\n\r\n$6\r\na\r\n"ef\r\n+OK\r\n';
  const [first, ...others] = readAll(wire, size);
  expect(first.split('\n')).toEqual([
    '1) (integer) 9223372036854775807',
    '2) 1) (nil)',
    '   2) (empty array)',
    '3) ""',
    String.raw`4) "a\r\n\""… (2 more bytes)`,
  ]);
  expect(others).toEqual(['OK']);
});

test.each([
  ['string', '$500000004\r\nabcd', '500,000,000 more bytes'],
  ['array', `*1009\r\n${':1\r\n'.repeat(9)}`, '1,000 more elements'],
])('abandons a huge %s without waiting for its end', (_, wire, remark) => {
  const reader = new ReplyReader();
  expect(readAll(wire, 3, reader)).toEqual([expect.stringContaining(remark)]);
  expect(reader.isAbandoned).toBe(true);
});

test.each(['$-2\r\n', 'HTTP/1.1 400\r\n'])('rejects %j', (wire) => {
  expect(() => readAll(wire)).toThrow('not valid RESP2');
});

test('indents complete and truncated JSON', () => {
  const value = { a: [1, {}, []], 'b,"': '[:]' };
  expect(indentJson(utf8(JSON.stringify(value)))).toBe(JSON.stringify(value, null, 2));
  expect(indentJson(utf8('["a,\u202e'))).toBe('[\n  "a,\\u202e');
});
