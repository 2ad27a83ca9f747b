/**
 * Tests that CLIENT PAUSE WRITE, like the last step of a slot migration, holds back every command that may change a
 * key.
 */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

test.each([
  [[['MULTI'], ['EVAL', "return redis.call('SET', KEYS[1], 'v')", '1', 'k'], ['EXEC']]],
  [[['PFCOUNT', 'log']]],
])('%j waits for the end of a write pause', (commands) => {
  const shard = new SimShard({ seed: 1 });
  const primary = shard.ready();
  const [admin, client] = [shard.connect(primary), shard.connect(primary)];
  ask(shard, admin, 'PFADD', 'log', 'a');
  for (const words of commands.slice(0, -1)) ask(shard, client, ...words);
  ask(shard, admin, 'CLIENT', 'PAUSE', '10000', 'WRITE');
  const before = primary.digest().digest;
  client.commands(commands.slice(-1));
  pass(shard, 100);
  expect(client.replies).toHaveLength(commands.length - 1);
  expect(primary.digest().digest).toBe(before);
  ask(shard, admin, 'CLIENT', 'UNPAUSE');
  pass(shard, 100);
  expect(client.replies).toHaveLength(commands.length);
  expect(primary.digest().digest).not.toBe(before);
});

test('CLIENT UNPAUSE ends a pause of all commands', () => {
  const shard = new SimShard({ seed: 2 });
  const primary = shard.ready();
  const [admin, client] = [shard.connect(primary), shard.connect(primary)];
  ask(shard, admin, 'CLIENT', 'PAUSE', '10000');
  client.command('PING');
  pass(shard, 100);
  expect(client.replies).toEqual([]);
  expect(ask(shard, admin, 'CLIENT', 'UNPAUSE')).toBe('OK');
  pass(shard, 10);
  expect(client.replies).toEqual(['PONG']);
});

test('CLIENT UNBLOCK leaves a held client alone, and a step-down redirects it', () => {
  const shard = new SimShard({ seed: 3 });
  const primary = shard.ready();
  const [admin, client] = [shard.connect(primary), shard.connect(primary)];
  const id = ask(shard, client, 'CLIENT', 'ID');
  ask(shard, admin, 'CLIENT', 'PAUSE', '60000', 'WRITE');
  client.command('SET', 'k', 'v');
  pass(shard, 100);
  expect(ask(shard, admin, 'CLIENT', 'UNBLOCK', JSON.stringify(id))).toBe(0);
  const all = shard.members.map((member) => member.id);
  shard.network.isolate(primary.id, all);
  pass(shard, 5000);
  expect(JSON.stringify(client.replies[1])).toMatch(/CLUSTERDOWN|MOVED/);
  expect(primary.member?.host.blocked.count).toBe(0);
});
