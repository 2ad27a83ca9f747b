import { expect, test } from 'vitest';
import { Refusal, ReplyParser, type Value } from './reply-parser.ts';

const TEXT =
  '+OK\r\n:-9223372036854775808\r\n$4\r\n\r\n\xff\0\r\n$0\r\n\r\n$-1\r\n-ERR no\r\n*3\r\n*0\r\n*1\r\n*-1\r\n-ERR inner\r\n';

test('the replies do not depend on the size of the chunks', () => {
  for (let size = 1; size <= TEXT.length; size++) {
    const replies: (Value | Refusal)[] = [];
    const parser = new ReplyParser((reply) => void replies.push(reply));
    for (let at = 0; at < TEXT.length; at += size) parser.feed(TEXT.slice(at, at + size));
    expect(replies).toStrictEqual([
      'OK',
      '-9223372036854775808',
      '\r\n\xff\0',
      '',
      null,
      new Refusal('ERR no'),
      [[], [null], 'ERR inner'],
    ]);
  }
});

test.each(['HTTP/1.1 400\r\n', '$\r\n', '$-2\r\n', '*1.5\r\n', '*1\r\n'.repeat(33)])(
  'malformed text is rejected: %j',
  (text) => {
    expect(() => new ReplyParser(() => {}).feed(text)).toThrow('not valid RESP2');
  },
);
