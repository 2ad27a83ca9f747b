/** Tests that the scripts of SCRIPT LOAD are kept in the log, in snapshots and on every member. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { MAX_STORED_SCRIPT_BYTES, MAX_STORED_SCRIPTS } from '#storage/keyspace/stored-scripts.ts';
import { ask, pass } from './clients/ask.ts';
import { ClusterClient } from './migration/movers.ts';
import { SimCluster } from './parts/cluster.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');
const [ONE, TWO] = ['return 1', 'return 2'];

function start(options: ConstructorParameters<typeof SimShard>[0]) {
  const shard = new SimShard(options);
  const primary = shard.ready();
  pass(shard, 1000);
  const replica = shard.members.find((node) => node.kind === 'data' && node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  return { shard, primary, replica, client: shard.connect(primary) };
}

function stored({ member }: SimMember): string[] {
  return [...(member?.keyspace.scripts.all.keys() ?? [])];
}

test('an acknowledged script survives an immediate failover, and SCRIPT FLUSH is as durable', () => {
  const { shard, primary, client } = start({ seed: 91 });
  expect(ask(shard, client, 'SCRIPT', 'LOAD', ONE)).toBe(sha1(ONE));
  shard.crash(primary);
  const next = shard.ready();
  const other = shard.connect(next);
  expect(ask(shard, other, 'SCRIPT', 'EXISTS', sha1(ONE), sha1(TWO))).toEqual([1, 0]);
  expect(ask(shard, other, 'EVALSHA', sha1(ONE), '0')).toBe(1);
  shard.start(primary);
  pass(shard, 2000);
  const reader = shard.connect(primary);
  expect(ask(shard, reader, 'EVALSHA_RO', sha1(ONE), '0')).toBe(1);
  expect(ask(shard, other, 'SCRIPT', 'FLUSH')).toBe('OK');
  shard.crash(next);
  expect(shard.ready()).toBe(primary);
  expect(ask(shard, reader, 'SCRIPT', 'EXISTS', sha1(ONE))).toEqual([0]);
});

test('scripts survive FLUSHALL, FUNCTION FLUSH, catching up by snapshot and a restart of all members', () => {
  const { shard, primary, replica, client } = start({
    seed: 92,
    limits: { snapshotLogBytes: 4096 },
  });
  shard.crash(replica);
  ask(shard, client, 'MULTI');
  ask(shard, client, 'SCRIPT', 'LOAD', ONE);
  expect(ask(shard, client, 'EXEC')).toEqual([sha1(ONE)]);
  ask(shard, client, 'FLUSHALL');
  ask(shard, client, 'FUNCTION', 'FLUSH');
  for (let i = 0; i < 300; i++) ask(shard, client, 'SET', `k${i}`, '.'.repeat(100));
  pass(shard, 3000);
  shard.start(replica);
  pass(shard, 3000);
  expect(stored(replica)).toEqual([sha1(ONE)]);
  expect(replica.digest()).toEqual(primary.digest());
  for (const node of shard.members) shard.crash(node);
  for (const node of shard.members) shard.start(node);
  expect(ask(shard, shard.connect(shard.ready()), 'EVALSHA', sha1(ONE), '0')).toBe(1);
});

test('EVAL, a repeated SCRIPT LOAD and a script that does not compile add no log entry', () => {
  const { shard, primary, client } = start({ seed: 93 });
  ask(shard, client, 'SCRIPT', 'LOAD', ONE);
  const before = primary.member?.raft.lastIndex;
  ask(shard, client, 'SCRIPT', 'LOAD', ONE);
  ask(shard, client, 'SCRIPT', 'LOAD', 'return (');
  expect(ask(shard, client, 'EVAL', TWO, '0')).toBe(2);
  pass(shard, 200);
  expect(primary.member?.raft.lastIndex).toBe(before);
  ask(shard, client, 'SCRIPT', 'LOAD', TWO);
  expect(stored(primary)).toEqual([sha1(ONE), sha1(TWO)]);
});

test('W6: no client gets a reply for a script that is not committed, and the script is undone', () => {
  const { shard, primary, client } = start({ seed: 94 });
  const other = shard.connect(primary);
  const all = shard.members.map(({ id }) => id);
  shard.network.isolate(primary.id, all);
  for (const each of [client, other]) each.command('SCRIPT', 'LOAD', ONE);
  pass(shard, 3000);
  expect([client.replies, other.replies]).toEqual([[], []]);
  shard.network.heal();
  const next = shard.ready();
  pass(shard, 2000);
  expect(stored(primary)).toEqual([]);
  expect(primary.digest()).toEqual(next.digest());
});

test('SCRIPT FLUSH and SCRIPT LOAD during CLIENT PAUSE WRITE survive a failover before the pause ends', () => {
  const { shard, primary, client } = start({ seed: 96 });
  ask(shard, client, 'SCRIPT', 'LOAD', ONE);
  ask(shard, client, 'CLIENT', 'PAUSE', '60000', 'WRITE');
  expect(ask(shard, client, 'SCRIPT', 'FLUSH')).toBe('OK');
  expect(ask(shard, client, 'SCRIPT', 'LOAD', TWO)).toBe(sha1(TWO));
  shard.crash(primary);
  const other = shard.connect(shard.ready());
  expect(ask(shard, other, 'SCRIPT', 'EXISTS', sha1(ONE), sha1(TWO))).toEqual([0, 1]);
});

test('a replica caches a script, and stores it when it becomes the primary', () => {
  const { shard, primary, replica } = start({ seed: 97 });
  expect(ask(shard, shard.connect(replica), 'SCRIPT', 'LOAD', ONE)).toBe(sha1(ONE));
  pass(shard, 200);
  expect(stored(replica)).toEqual([]);
  shard.crash(primary);
  shard.ready();
  shard.start(primary);
  pass(shard, 2000);
  expect(stored(primary)).toEqual([sha1(ONE)]);
});

test('past the limits, the least recently used scripts leave the shard and still run on the primary', () => {
  const { shard, primary, replica, client } = start({ seed: 98 });
  for (let i = 1; i <= MAX_STORED_SCRIPTS + 1; i++) {
    client.command('SCRIPT', 'LOAD', `return ${i}`);
    if (i === 2) client.command('EVALSHA', sha1(ONE), '0');
  }
  pass(shard, 1000);
  expect(stored(replica)).toHaveLength(MAX_STORED_SCRIPTS);
  expect([ONE, TWO].map((text) => stored(replica).includes(sha1(text)))).toEqual([true, false]);
  const padded = (value: number, bytes: number): string => `return ${value} --${'x'.repeat(bytes)}`;
  const large = [1, 2, 3].map((value) => padded(value, MAX_STORED_SCRIPT_BYTES * 0.4));
  const tooLarge = padded(4, MAX_STORED_SCRIPT_BYTES);
  for (const text of [...large, tooLarge]) ask(shard, client, 'SCRIPT', 'LOAD', text);
  pass(shard, 1000);
  expect(stored(replica)).toEqual([sha1(large[1]), sha1(large[2])]);
  expect(replica.digest()).toEqual(primary.digest());
  const results = [TWO, tooLarge].map((text) => ask(shard, client, 'EVALSHA', sha1(text), '0'));
  expect(results).toEqual([2, 4]);
});

test('a shard that never had a slot receives the scripts with its first slot', () => {
  const cluster = new SimCluster([[[0, 16383]], []], { seed: 99 });
  cluster.ready();
  const [source, target] = cluster.shards;
  const client = new ClusterClient(cluster);
  expect(client.ask('SET', 'key', 'value')).toBe('OK');
  const first = source.primary;
  if (first === undefined) throw new Error('there is a primary');
  ask(source, source.connect(first), 'SCRIPT', 'LOAD', ONE);
  first.member?.slotMigration.migrations.setGoal([{ shard: target.name, slots: [[0, 16383]] }]);
  const hasMoved = (): boolean => first.member?.ownership.ranges.length === 0;
  expect(cluster.world.runUntilDone(hasMoved, 10_000)).toBe(true);
  expect(client.ask('EVALSHA', sha1(ONE), '1', 'key')).toBe(1);
  cluster.pass(500);
  expect(target.divergence()).toEqual([]);
});

test('a script is stored above maxmemory, and with full disks as soon as there is free space', () => {
  const { shard, replica, client } = start({ seed: 100, limits: { maxmemoryBytes: 1 } });
  ask(shard, client, 'SET', 'k', 'v');
  expect(JSON.stringify(ask(shard, client, 'SET', 'k', 'v'))).toMatch('OOM');
  expect(ask(shard, client, 'SCRIPT', 'LOAD', ONE)).toBe(sha1(ONE));
  for (const { disk } of shard.members) disk.freeBytes = 1000;
  pass(shard, 1000);
  expect(ask(shard, client, 'SCRIPT', 'LOAD', TWO)).toBe(sha1(TWO));
  pass(shard, 500);
  expect(stored(replica)).toEqual([sha1(ONE)]);
  for (const { disk } of shard.members) disk.freeBytes = disk.totalBytes;
  pass(shard, 1000);
  expect(stored(replica)).toEqual([sha1(ONE), sha1(TWO)]);
});

test('in standalone mode, a primary does not acknowledge SCRIPT LOAD during a switchover, when it cannot store it', () => {
  const { shard, primary, replica, client } = start({ seed: 101, clusterMode: false });
  const { configIndex = 0, term = 0 } = primary.member?.raft ?? {};
  void primary.member?.switchover({ configIndex, term, target: '', timeoutMs: 2000 });
  client.command('SCRIPT', 'LOAD', ONE);
  pass(shard, 1000);
  expect(shard.primary?.id).toBe(replica.id);
  // The command waits to be proxied to the new primary. The simulator has no proxied connections.
  expect(client.replies).toEqual([]);
});
