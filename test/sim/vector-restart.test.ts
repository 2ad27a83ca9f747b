/** Tests that a restarted member takes its HNSW graph from the snapshot. */
import { expect, test } from 'vitest';
import { ask } from './clients/ask.ts';
import { SimCluster } from './parts/cluster.ts';

/** Returns 12 ASCII characters, which are three finite float32 numbers. */
function vectorOf(doc: number): string {
  return [7, 11, 13].map((factor) => `${100 + ((doc * factor) % 900)}A`).join('');
}

test('a restart keeps the graph and indexes the writes that follow the snapshot', () => {
  const cluster = new SimCluster([[[0, 16383]]], { seed: 1 });
  cluster.ready();
  const [shard] = cluster.shards;
  const send = (...args: string[]) => ask(shard, shard.connect(shard.ready()), ...args);
  const graph = () =>
    Array.from(shard.ready().member?.vectors.save() ?? [], (block) => block.slice());
  const nearest = (doc: number) =>
    send('FT.SEARCH', 'docs', '*=>[KNN 1 @v $q]', 'NOCONTENT', 'PARAMS', '2', 'q', vectorOf(doc));
  send(...'FT.CREATE docs SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2'.split(' '));
  for (let doc = 0; doc < 200; doc++) send('HSET', `doc:${doc}`, 'v', vectorOf(doc));
  cluster.pass(1000);
  shard.ready().member?.checkpoint();
  cluster.pass(1000);
  send('DEL', 'doc:5');
  send('HSET', 'later', 'v', vectorOf(5));
  const before = graph();
  expect(before).not.toEqual([]);

  const restarted = [shard.ready(), ...shard.members.filter(({ kind }) => kind === 'log')];
  for (const node of shard.members) shard.crash(node);
  for (const node of restarted) shard.start(node);
  expect([nearest(5), nearest(6)]).toEqual([
    [1, 'later'],
    [1, 'doc:6'],
  ]);
  cluster.pass(1000);
  // A rebuilt graph would number its nodes in the order of the backfill instead of the order of the writes.
  expect(graph()).toEqual(before);
});

test('a backfill causes one snapshot, and the backfill after a restart causes none', () => {
  const cluster = new SimCluster([[[0, 16383]]], { seed: 1 });
  cluster.ready();
  const [shard] = cluster.shards;
  const client = shard.connect(shard.ready());
  const snapshotsUntilIdle = () => {
    const { member } = shard.ready();
    const before = member?.snapshots.madeCount ?? 0;
    cluster.pass(5000);
    return (member?.snapshots.madeCount ?? 0) - before;
  };
  for (let doc = 1000; doc < 2100; doc++) ask(shard, client, 'HSET', `doc:${doc}`, 'v', `${doc}`);
  snapshotsUntilIdle();
  ask(
    shard,
    client,
    ...'FT.CREATE docs SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'.split(' '),
  );
  expect(snapshotsUntilIdle()).toBe(1);

  const restarted = [shard.ready(), ...shard.members.filter(({ kind }) => kind === 'log')];
  for (const node of shard.members) shard.crash(node);
  for (const node of restarted) shard.start(node);
  expect(snapshotsUntilIdle()).toBe(0);
});
