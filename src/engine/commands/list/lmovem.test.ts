/** Tests the waits and notifications of LMOVEM and BLMOVEM. test/conformance/redis-8.10 compares their replies. */
import { expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { parseEventClasses } from '#storage/keyspace/key-events.ts';

function setUp(count: number) {
  const host = new TestHost(undefined, new CommandIndex(admittedCommands(false, '7.3')));
  host.clusterMode = false;
  host.keyspace.events.flags = parseEventClasses('EAn') ?? 0;
  const clients = Array.from({ length: count }, () => host.connect());
  return clients.map((client) => ({
    send: (line: string) => client.send(...line.split(' ')),
    take: () => client.connection.take(),
  }));
}

const arrayOf = (letters: string): string =>
  `*${letters.length}\r\n${letters.replaceAll(/./g, '$$1\r\n$&\r\n')}`;

test('BLMOVEM EXACTLY waits until the list is long enough, and does not delay later clients', () => {
  const [exact, single, writer] = setUp(3);
  writer.send('RPUSH jobs a');
  expect(exact.send('BLMOVEM jobs batch LEFT LEFT 0 EXACTLY 3 OBO')).toBe('');
  expect(single.send('BLMOVEM jobs other RIGHT RIGHT 0 EXACTLY 2 BULK')).toBe('');
  writer.send('RPUSH jobs b');
  expect([exact.take(), single.take()]).toEqual(['', arrayOf('ab')]);
  for (const element of 'cd') writer.send(`RPUSH jobs ${element}`);
  expect(exact.take()).toBe('');
  writer.send('RPUSH jobs e f');
  expect(exact.take()).toBe(arrayOf('edc'));
  expect(writer.send('LRANGE batch 0 -1')).toBe(arrayOf('edc'));
  expect(writer.send('LRANGE jobs 0 -1')).toBe(arrayOf('f'));
});

test('a move serves the clients that wait for its destination', () => {
  const [first, second, writer] = setUp(3);
  first.send('BLMOVEM a b LEFT RIGHT 0 COUNT 9 BULK');
  second.send('BLMOVEM b c RIGHT RIGHT 0 EXACTLY 2 OBO');
  writer.send('RPUSH a x y z');
  expect([first.take(), second.take()]).toEqual([arrayOf('xyz'), arrayOf('zy')]);
  expect(writer.send('EXISTS a')).toBe(':0\r\n');
});

test('BLMOVEM in a transaction returns null and moves nothing if the list is too short', () => {
  const [client] = setUp(1);
  for (const line of ['RPUSH a x', 'MULTI', 'BLMOVEM a b LEFT LEFT 0 EXACTLY 2 OBO', 'LLEN a'])
    client.send(line);
  expect(client.send('EXEC')).toBe('*2\r\n*-1\r\n:1\r\n');
});

test.each([
  ['a a LEFT RIGHT COUNT 1', 'lpop rpush'],
  ['a a RIGHT LEFT COUNT 2', 'rpop lpush'],
  ['a b LEFT RIGHT COUNT 1', 'new rpush lpop'],
  ['a b RIGHT LEFT COUNT 2', 'new lpush rpop del'],
])('LMOVEM %s OBO on a list of two elements raises %s', (operands, events) => {
  const [client, subscriber] = setUp(2);
  client.send('RPUSH a x y');
  subscriber.send('PSUBSCRIBE *');
  client.send(`LMOVEM ${operands} OBO`);
  expect(subscriber.take().match(/(?<=__:)\w+/g)).toEqual(events.split(' '));
});
