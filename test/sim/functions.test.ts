/** Tests that function libraries are kept in the log, in snapshots and on every member. */
import { expect, test } from 'vitest';
import { ask } from './clients/ask.ts';
import { ClusterClient } from './migration/movers.ts';
import { SimCluster } from './parts/cluster.ts';
import { SimShard } from './parts/shard.ts';

function library(name: string, value: number): string {
  return `#!lua name=${name}\nredis.register_function{function_name='${name}', flags={'no-writes'}, callback=function() return ${value} end}`;
}

test('libraries survive failovers, restarts from snapshots and FLUSHALL', () => {
  const shard = new SimShard({ seed: 81, limits: { snapshotLogBytes: 4096 } });
  const first = shard.ready();
  shard.world.runUntil(shard.world.nowMs + 1000);
  const client = shard.connect(first);
  expect(ask(shard, client, 'FUNCTION', 'LOAD', library('one', 1))).toBe('one');
  expect(ask(shard, client, 'FUNCTION', 'LOAD', library('two', 2))).toBe('two');
  expect(ask(shard, client, 'FLUSHALL')).toBe('OK');
  for (let i = 0; i < 200; i++) ask(shard, client, 'SET', `k${i}`, '.'.repeat(100));
  expect(ask(shard, client, 'DEBUG', 'RELOAD')).toBe('OK');
  expect(ask(shard, client, 'FCALL', 'one', '0')).toBe(1);
  expect(ask(shard, client, 'FUNCTION', 'LOAD', 'REPLACE', library('two', 3))).toBe('two');
  const replica = shard.members.find((node) => node.kind === 'data' && node !== first);
  if (replica === undefined) throw new Error('there is a replica');
  shard.crash(replica);
  expect(replica.disk.snapshots.files.length).toBeGreaterThan(0);
  shard.start(replica);
  shard.world.runUntil(shard.world.nowMs + 2000);
  expect(replica.digest()).toEqual(first.digest());
  shard.crash(first);
  const next = shard.ready();
  expect(next).toBe(replica);
  const other = shard.connect(next);
  expect(ask(shard, other, 'FCALL', 'one', '0')).toBe(1);
  expect(ask(shard, other, 'FCALL', 'two', '0')).toBe(3);
});

test('W6: loading a library is undone if the primary cannot commit it', () => {
  const shard = new SimShard({ seed: 82 });
  const first = shard.ready();
  shard.world.runUntil(shard.world.nowMs + 1000);
  const client = shard.connect(first);
  ask(shard, client, 'FUNCTION', 'LOAD', library('one', 1));
  shard.network.isolate(
    first.id,
    shard.members.map(({ id }) => id),
  );
  client.command('FUNCTION', 'LOAD', 'REPLACE', library('one', 2));
  client.command('FCALL', 'one', '0');
  shard.world.runUntil(shard.world.nowMs + 3000);
  expect(client.replies).toEqual(['one']);
  shard.network.heal();
  const next = shard.ready();
  expect(next).not.toBe(first);
  shard.world.runUntil(shard.world.nowMs + 2000);
  const reader = shard.connect(first);
  ask(shard, reader, 'READONLY');
  expect(ask(shard, reader, 'FCALL', 'one', '0')).toBe(1);
  expect(first.digest()).toEqual(next.digest());
});

test('a shard that never had a slot receives the functions with its first slot', () => {
  const cluster = new SimCluster([[[0, 16383]], []], { seed: 83 });
  cluster.ready();
  const [source, target] = cluster.shards;
  const client = new ClusterClient(cluster);
  expect(client.ask('SET', 'key', 'value')).toBe('OK');
  const first = source.primary;
  if (first === undefined) throw new Error('there is a primary');
  ask(source, source.connect(first), 'FUNCTION', 'LOAD', library('one', 1));
  first.member?.slotMigration.migrations.setGoal([{ shard: target.name, slots: [[0, 16383]] }]);
  const hasMoved = (): boolean => first.member?.ownership.ranges.length === 0;
  expect(cluster.world.runUntilDone(hasMoved, 10_000)).toBe(true);
  expect(client.ask('FCALL', 'one', '1', 'key')).toBe(1);
  cluster.pass(500);
  expect(target.divergence()).toEqual([]);
});
