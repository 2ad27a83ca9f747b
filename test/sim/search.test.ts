/** Tests search across simulated shards: definitions, failover, slot migration and undo. */
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { ask, pass } from './clients/ask.ts';
import { ReplyError } from './clients/client.ts';
import { ClusterClient } from './migration/movers.ts';
import { runMigrationSeed } from './migration/run.ts';
import { SimCluster } from './parts/cluster.ts';
import { SimShard } from './parts/shard.ts';

const HALVES = [[[0, 8191]], [[8192, 16383]]] as const;
const CREATE = 'FT.CREATE docs PREFIX 1 doc: SCHEMA n NUMERIC';
const COUNT = 'FT.SEARCH docs * LIMIT 0 0';

function on(shard: SimShard, line: string, node = shard.ready()) {
  return ask(shard, shard.connect(node), ...line.split(' '));
}

function replicaOf({ members, primary }: SimShard) {
  const replica = members.find((node) => node.kind === 'data' && node !== primary);
  invariant(replica !== undefined, 'the shard has a replica');
  return replica;
}

function filled(slots: ConstructorParameters<typeof SimCluster>[0] = HALVES, padding = '') {
  const cluster = new SimCluster(slots, { seed: 1 });
  cluster.ready();
  const client = new ClusterClient(cluster);
  for (let i = 0; i < 20; i++) client.ask('HSET', `doc:${i}`, 'n', String(i), 'padding', padding);
  expect(on(cluster.shards[1], CREATE)).toBe('OK');
  return { cluster, first: cluster.shards[0], second: cluster.shards[1] };
}

test('every member searches all shards directly after FT.CREATE, and follows an alias at once', () => {
  const { first, second } = filled();
  for (const shard of [first, second]) {
    expect(on(shard, COUNT, replicaOf(shard))).toEqual([20]);
    expect(on(shard, 'FT.SEARCH docs * NOCONTENT SORTBY n DESC LIMIT 1 3')).toEqual([
      20,
      'doc:18',
      'doc:17',
      'doc:16',
    ]);
    expect(on(shard, CREATE)).toEqual(new ReplyError('Index already exists'));
  }
  on(first, 'FT.CREATE teens PREFIX 1 doc:1 SCHEMA n NUMERIC');
  on(first, 'FT.ALIASADD live docs');
  on(first, 'FT.ALIASUPDATE live teens');
  expect(on(second, 'FT.SEARCH live * LIMIT 0 0', replicaOf(second))).toEqual([11]);
  expect(on(second, 'FT.DROPINDEX teens DD')).toBe('OK');
  expect(on(first, COUNT)).toEqual([9]);
});

test('a result of many chunks arrives although frames are lost', () => {
  const padding = 'x'.repeat(80_000);
  const { cluster, first } = filled(HALVES, padding);
  cluster.network.lossChance = 0.1;
  const hits = Array.from({ length: 20 }, (_, i) => [`doc:${i}`, ['padding', padding]]);
  expect(on(first, 'FT.SEARCH docs * SORTBY n RETURN 1 padding LIMIT 0 20')).toEqual([
    20,
    ...hits.flat(),
  ]);
});

test('a search waits for the failover of another shard, and fails if that shard stays down', () => {
  const { first, second } = filled();
  second.crash(second.ready());
  expect(on(first, COUNT)).toEqual([20]);
  second.crash(second.ready());
  expect(on(first, `${COUNT} TIMEOUT 300`)).toMatchObject({
    line: expect.stringContaining('a shard is unavailable'),
  });
  expect(on(first, `${COUNT} SOMESHARDS`)).toEqual([on(first, 'DBSIZE')]);
});

test('a new shard receives the catalog with its slots, and keeps it in its snapshots', () => {
  const { cluster, first, second } = filled([[[0, 16383]], []]);
  cluster.pass(2000);
  first
    .ready()
    .member?.slotMigration.migrations.setGoal([{ shard: second.name, slots: [[0, 16383]] }]);
  cluster.pass(6000);
  second.ready().member?.checkpoint();
  cluster.pass(1000);
  expect(second.divergence()).toEqual([]);
  for (const shard of cluster.shards) for (const node of shard.members) shard.crash(node);
  for (const node of second.members) second.start(node);
  expect(on(second, COUNT)).toEqual([20]);
});

test('a change whose client disconnects while a shard is down reaches that shard later', () => {
  const { cluster, first, second } = filled();
  for (const node of second.members) second.crash(node);
  const client = first.connect(first.ready());
  client.command('FT.DROPINDEX', 'docs');
  cluster.pass(500);
  expect(client.replies).toEqual([]);
  client.leave();
  for (const node of second.members) second.start(node);
  cluster.pass(4000);
  expect(on(second, 'FT._LIST')).toEqual([]);
});

test('W6: a search never returns a write that is undone', () => {
  const shard = new SimShard({ seed: 2 });
  const primary = shard.ready();
  pass(shard, 500);
  on(shard, CREATE);
  const reader = shard.connect(primary);
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  shard.connect(primary).command('HSET', 'doc:1', 'n', '1');
  pass(shard, 5);
  reader.command(...COUNT.split(' '));
  pass(shard, 2000);
  shard.network.heal();
  pass(shard, 2000);
  expect(reader.replies).toEqual([]);
  const later = shard.connect(primary);
  ask(shard, later, 'READONLY');
  expect(ask(shard, later, ...COUNT.split(' '))).toEqual([0]);
});

test.each([1, 2, 3, 4])(
  'searches agree with the model through faults and migrations (seed %i)',
  (seed) => {
    expect(runMigrationSeed(seed, null, 'search').failure).toBeNull();
  },
);
