import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { formatReply, indentJson } from './reply-format.ts';
import { ReplyReader } from './reply-reader.ts';

const LIMITS = { stringBytes: 4, values: 10, keptBytes: 100, skippedBytes: 10 };

async function* chunksOf(wire: string, size = 3): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < wire.length; at += size) yield utf8(wire.slice(at, at + size));
}

test.each([1, 2, 7, 100])('reads replies from chunks of %i bytes', async (size) => {
  const wire =
    '*4\r\n:9223372036854775807\r\n*2\r\n$-1\r\n*0\r\n$0\r\n\r\n$6\r\na\r\n"ef\r\n+OK\r\n';
  const reader = new ReplyReader(chunksOf(wire, size));
  expect(formatReply(await reader.read(LIMITS)).split('\n')).toEqual([
    '1) (integer) 9223372036854775807',
    '2) 1) (nil)',
    '   2) (empty array)',
    '3) ""',
    String.raw`4) "a\r\n\""… (2 more bytes)`,
  ]);
  expect(formatReply(await reader.read(LIMITS))).toBe('OK');
});

test.each([
  ['string', '$500000004\r\nabcd', '500,000,000 more bytes'],
  ['array', `*1009\r\n${':1\r\n'.repeat(9)}`, '1,000 more elements'],
])('abandons a huge %s without waiting for its end', async (_, wire, remark) => {
  const reader = new ReplyReader(chunksOf(wire));
  expect(formatReply(await reader.read(LIMITS))).toContain(remark);
  expect(reader.isAbandoned).toBe(true);
});

test.each(['$3\r\na', '$-2\r\n', 'HTTP/1.1 400\r\n'])('rejects %j', async (wire) => {
  await expect(new ReplyReader(chunksOf(wire)).read(LIMITS)).rejects.toThrow(/closed|RESP2/);
});

test('indents complete and truncated JSON', () => {
  const value = { a: [1, {}, []], 'b,"': '[:]' };
  expect(indentJson(utf8(JSON.stringify(value)))).toBe(JSON.stringify(value, null, 2));
  expect(indentJson(utf8('["a,\u202e'))).toBe('[\n  "a,\\u202e');
});
