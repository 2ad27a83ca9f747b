/** Tests that the numbered databases of standalone mode are kept in the log, in snapshots and on every member. */
import { expect, test } from 'vitest';
import { ask } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import { SimShard } from './parts/shard.ts';

/** Returns the value of `k` in each database. */
function contents(shard: SimShard, client: SimConnection): unknown[] {
  return [0, 1, 2, 3].map((database) => {
    ask(shard, client, 'SELECT', String(database));
    return ask(shard, client, 'GET', 'k');
  });
}

function filled(seed: number): { shard: SimShard; client: SimConnection } {
  const limits = { snapshotLogBytes: 4096 };
  const shard = new SimShard({ seed, clusterMode: false, limits });
  const client = shard.connect(shard.ready());
  shard.world.runUntil(shard.world.nowMs + 1000);
  for (const database of [0, 1, 2, 3]) {
    ask(shard, client, 'SELECT', String(database));
    ask(shard, client, 'SET', 'k', String(database));
  }
  return { shard, client };
}

test('databases and SWAPDB results survive a failover and a restart from a snapshot', () => {
  const { shard, client } = filled(91);
  const first = shard.ready();
  ask(shard, client, 'SWAPDB', '0', '2');
  ask(shard, client, 'FLUSHDB');
  for (let i = 0; i < 200; i++) ask(shard, client, 'SET', `k${i}`, '.'.repeat(100));
  expect(contents(shard, client)).toEqual(['2', '1', '0', null]);
  expect(ask(shard, client, 'DEBUG', 'RELOAD')).toBe('OK');
  expect(contents(shard, client)).toEqual(['2', '1', '0', null]);
  const replica = shard.members.find((node) => node.kind === 'data' && node !== first);
  if (replica === undefined) throw new Error('there is a replica');
  shard.crash(replica);
  expect(replica.disk.snapshots.files.length).toBeGreaterThan(0);
  shard.start(replica);
  shard.world.runUntil(shard.world.nowMs + 2000);
  expect(replica.digest()).toEqual(first.digest());
  shard.crash(first);
  expect(shard.ready()).toBe(replica);
  expect(contents(shard, shard.connect(replica))).toEqual(['2', '1', '0', null]);
});

test('W6: SWAPDB, MOVE and FLUSHDB are undone if the primary cannot commit them', () => {
  const { shard, client } = filled(92);
  const first = shard.ready();
  const answered = client.replies.length;
  shard.network.isolate(
    first.id,
    shard.members.map(({ id }) => id),
  );
  for (const line of ['SWAPDB 0 1', 'FLUSHDB', 'SELECT 2', 'MOVE k 3', 'GET k']) {
    client.command(...line.split(' '));
  }
  shard.world.runUntil(shard.world.nowMs + 3000);
  expect(client.replies.length).toBe(answered);
  shard.network.heal();
  const next = shard.ready();
  expect(next).not.toBe(first);
  shard.world.runUntil(shard.world.nowMs + 2000);
  expect(first.digest()).toEqual(next.digest());
  expect(next.member?.keyspace.databases().map(({ keys }) => keys)).toEqual([1, 1, 1, 1]);
  expect(contents(shard, shard.connect(next))).toEqual(['0', '1', '2', '3']);
});
