/**
 * Tests standalone-mode clients that are connected to a replica, or to a primary that steps down, when the primary is
 * lost.
 */
import { expect, test } from 'vitest';
import { SimShard } from './parts/shard.ts';

test('standalone commands sent to a replica during a failover wait for the new primary', () => {
  const limits = { leaderlessParkMs: 2000 };
  const shard = new SimShard({ seed: 1, clusterMode: false, limits });
  const { world } = shard;
  const primary = shard.ready();
  // Run for longer than such commands may wait.
  world.runUntil(world.nowMs + 2500);
  const replica = shard.members.find((node) => node.kind === 'data' && node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  shard.crash(primary);
  const clients = Array.from({ length: 200 }, () => {
    const client = shard.connect(replica);
    client.command('SET', 'k', 'v');
    world.runUntil(world.nowMs + 1);
    return client;
  });
  world.runUntilDone(() => clients.every(({ replies }) => replies.length === 1), 2000);
  expect(clients.flatMap(({ replies }) => replies)).toEqual(clients.map(() => 'OK'));
});

test('a blocked standalone client is disconnected when the primary steps down', () => {
  const shard = new SimShard({ seed: 2, clusterMode: false });
  const { world } = shard;
  const primary = shard.ready();
  world.runUntil(world.nowMs + 50);
  const clients = ['BLPOP k 0', 'GET k'].map((line) => {
    const client = shard.connect(primary);
    client.command(...line.split(' '));
    return client;
  });
  world.runUntil(world.nowMs + 50);
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  world.runUntil(world.nowMs + 3000);
  expect(clients.map(({ replies }) => replies)).toEqual([[], [null]]);
  expect(clients.map(({ closedByMember }) => closedByMember)).toEqual([true, false]);
});

test('a standalone client is disconnected without a reply if there is no primary for too long', () => {
  const shard = new SimShard({ seed: 3, clusterMode: false, limits: { leaderlessParkMs: 2000 } });
  const { world } = shard;
  const primary = shard.ready();
  const replica = shard.members.find((node) => node.kind === 'data' && node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  // Let the replica finish reading its log.
  world.runUntil(world.nowMs + 500);
  for (const node of shard.members) if (node !== replica) shard.crash(node);
  const waiting = shard.connect(replica);
  waiting.command('PING');
  waiting.command('SET', 'k', 'v');
  world.runUntil(world.nowMs + 1500);
  expect(waiting.closedByMember).toBe(false);
  world.runUntil(world.nowMs + 2000);
  const late = shard.connect(replica);
  late.command('PING');
  late.command('GET', 'k');
  world.runUntil(world.nowMs + 100);
  for (const client of [waiting, late]) {
    expect(client.replies).toEqual(['PONG']);
    expect(client.closedByMember).toBe(true);
  }
});
