/** A rotation removes its elements before it pushes them. They must survive an allocation that fails in between. */
import { describe, expect, test, vi } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { ArenaFullError } from '#storage/data/arena.ts';

/** Creates the list `a`, and makes the next push fail. */
function setUp() {
  const host = new TestHost(undefined, new CommandIndex(admittedCommands(false, '7.3')));
  const client = host.connect();
  client.send('RPUSH', 'a', 'x', 'y', 'z');
  vi.spyOn(host.keyspace.lists, 'push').mockImplementationOnce(() => {
    throw new ArenaFullError('no chunk is left');
  });
  return { client, persist: vi.spyOn(host.member.disk, 'persist') };
}

describe.each([
  'RPOPLPUSH a a',
  'LMOVE a a LEFT RIGHT',
  'LMOVEM a a LEFT RIGHT COUNT 2 BULK',
  'LMOVEM a a RIGHT LEFT EXACTLY 3 OBO',
])('%s', (line) => {
  const words = line.split(' ');

  // An uncaught error ends the member, and its shard continues from the log.
  test.each([
    ['alone', [words]],
    ['in a transaction', [['MULTI'], words, ['EXEC']]],
    ['in redis.call', [['EVAL', 'redis.call(unpack(ARGV))', '1', 'a', ...words]]],
    ['in redis.pcall', [['EVAL', 'pcall(redis.pcall, unpack(ARGV))', '1', 'a', ...words]]],
  ])('%s throws before it logs or replies', (_, commands) => {
    const { client, persist } = setUp();
    expect(() => {
      for (const command of commands) client.send(...command);
    }).toThrow(ArenaFullError);
    expect(persist).not.toHaveBeenCalled();
    expect(client.connection.take()).toBe('');
  });
});
