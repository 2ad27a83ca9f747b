/** Tests the slot map that clients see during a migration, and the time that imported slots bring. */
import { expect, test } from 'vitest';
import { SLOT_COUNT } from '#base/slot.ts';
import { CLIENT_LISTENER } from '#protocol/slots/descriptor.ts';
import { ask, pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import { SimCluster } from './parts/cluster.ts';
import type { SimMember } from './parts/member.ts';

/** The slot of the channel and the key `b`. */
const SLOT = 3300;

function setUp(seed: number) {
  const cluster = new SimCluster([[[0, 5000]], [[5001, 10_000]], [[10_001, 16_383]]], { seed });
  cluster.ready();
  const [source, target] = cluster.shards;
  const migrate = (): void =>
    source.primary?.member?.slotMigration.migrations.setGoal([
      { shard: target.name, slots: [[3000, 4000]] },
    ]);
  return { cluster, source, target, migrate };
}

/** Returns the ranges that CLUSTER SLOTS, SHARDS and NODES show, with the last digit of their shard. */
function rangesOn({ member }: SimMember): (readonly [number, number, string])[] {
  return (member?.host.node.clusterShards(CLIENT_LISTENER) ?? [])
    .flatMap(({ slots, shardId }) => slots.map(([a, b]) => [a, b, shardId.slice(-1)] as const))
    .sort((a, b) => a[0] - b[0]);
}

test.each([1, 2, 3])('every member names exactly one owner for each slot (seed %i)', (seed) => {
  const { cluster, target, migrate } = setUp(seed);
  const nodes = cluster.shards.flatMap(({ members }) =>
    members.filter(({ kind }) => kind === 'data'),
  );
  cluster.lateChance = 0.5;
  migrate();
  for (let step = 0; step < 100; step++) {
    cluster.pass(step < 60 ? 1 : 20);
    for (const node of nodes) {
      const ranges = rangesOn(node);
      expect([...ranges.map(([first]) => first), SLOT_COUNT]).toEqual([
        0,
        ...ranges.map(([, last]) => last + 1),
      ]);
    }
  }
  expect(target.primary?.member?.ownership.owns(SLOT)).toBe(true);
});

test('a subscriber learns the new owner with its sunsubscribe, and can subscribe there at once', () => {
  const { cluster, source, target, migrate } = setUp(1);
  const owners: unknown[] = [];
  const again: SimConnection[] = [];
  for (const node of source.members.filter(({ kind }) => kind === 'data')) {
    const subscriber = source.connect(node);
    ask(source, subscriber, 'SSUBSCRIBE', 'b');
    subscriber.onReply = () => {
      owners.push(rangesOn(node).find(([first, last]) => first <= SLOT && SLOT <= last)?.[2]);
      const connection = target.connect(target.ready());
      again.push(connection);
      connection.command('SSUBSCRIBE', 'b');
    };
  }
  migrate();
  cluster.pass(1000);
  expect(owners).toEqual(['2', '2']);
  expect(again.map(({ replies }) => replies)).toEqual([
    [['ssubscribe', 'b', 1]],
    [['ssubscribe', 'b', 1]],
  ]);
});

test('slots from a shard whose clocks are ahead expire no key of their target', () => {
  const { source, target, migrate } = setUp(1);
  const client = target.connect(target.ready());
  expect(ask(target, client, 'SET', 'c', '1', 'EX', '3600')).toBe('OK');
  for (const { clock } of source.members) clock.wallOffsetMs += 86_400_000;
  pass(source, 1000);
  migrate();
  for (let step = 0; step < 500; step++) {
    expect(ask(target, client, 'GET', 'c')).toBe('1');
    pass(target, 0.5);
  }
  expect(target.primary?.member?.ownership.owns(SLOT)).toBe(true);
});
