import { expect, test } from 'vitest';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { TestConnection } from '#node/session/testing/host.ts';
import { Output } from './output.ts';
import { LEAVES_AT_ONCE } from './pending-replies.ts';

/** A second copy would count as used memory, for which the member would close clients that are reading. */
test('a large reply that waits for a commit exists once, and keeps its place among the replies', () => {
  const shared = new ReplyWriter();
  const [earlier, writer, later] = [new Output(shared), new Output(shared), new Output(shared)];
  const reply = (output: Output, text: string, batch: number) => {
    output.begin();
    const from = output.writer.length;
    output.writer.simple(text);
    output.finish(from, batch);
  };
  const large = 'v'.repeat(5 << 20);
  reply(earlier, 'earlier', LEAVES_AT_ONCE);
  reply(writer, 'first', LEAVES_AT_ONCE);
  reply(writer, large, 7);
  expect(shared.bytes.length).toBeLessThan(1024);
  reply(later, 'later', LEAVES_AT_ONCE);
  reply(writer, 'last', LEAVES_AT_ONCE);
  const sent = (output: Output, batch: number) => {
    const connection = new TestConnection(1);
    output.release(batch, connection);
    return connection.take().replace(large, 'large');
  };
  expect([sent(earlier, 6), sent(writer, 6), sent(later, 6), sent(writer, 7)]).toEqual([
    '+earlier\r\n',
    '+first\r\n',
    '+later\r\n',
    '+large\r\n+last\r\n',
  ]);
});
