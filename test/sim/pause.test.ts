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
  ask(shard, admin, 'CLIENT', 'PAUSE', '10000', 'WRITE');
  const before = primary.digest().digest;
  client.commands(commands);
  pass(shard, 100);
  expect(client.replies).toHaveLength(commands.length - 1);
  expect(primary.digest().digest).toBe(before);
  ask(shard, admin, 'CLIENT', 'UNPAUSE');
  pass(shard, 100);
  expect(client.replies).toHaveLength(commands.length);
  expect(primary.digest().digest).not.toBe(before);
});
