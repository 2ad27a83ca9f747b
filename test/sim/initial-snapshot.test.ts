/** Tests a shard that starts from an initial snapshot, which every first voter holds before the log exists. */
import { expect, test } from 'vitest';
import { Engine } from '#engine/commands/testing/engine.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { ask, pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import { EPOCH_MS } from './parts/clock.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const KEYS = 500;

/**
 * Returns an initial snapshot as a backup job creates it: only keys, positioned after entry 1 of a log that never
 * existed.
 */
function initialSnapshotFor(voters: readonly string[]): Uint8Array {
  const { keyspace, set } = withKeys();
  set('last', 'of the backup');
  return fileOf(keyspace, {
    ...HEAD,
    index: 1,
    term: 1,
    configIndex: 0,
    membership: { voters, learners: [] },
    settings: new Uint8Array(0),
  });
}

function withKeys(): { keyspace: Driver['keyspace']; set: (key: string, value: string) => void } {
  const driver = new Driver('primary');
  for (let i = 0; i < KEYS; i++) driver.set(`key${i}`, `${i}`.padStart(50, '.'));
  return { keyspace: driver.keyspace, set: (key, value) => driver.set(key, value) };
}

function expectContent(shard: SimShard): SimConnection {
  const client = shard.connect(shard.ready());
  expect(ask(shard, client, 'DBSIZE')).toBeGreaterThan(KEYS);
  expect(ask(shard, client, 'GET', 'last')).toBe('of the backup');
  expect(ask(shard, client, 'GET', 'key499')).toBe('499'.padStart(50, '.'));
  return client;
}

test.each([1, 2, 3])(
  'the initial snapshot and later writes survive random crashes (%i)',
  (seed) => {
    const shard = new SimShard({ seed: 300 + seed, begin: initialSnapshotFor });
    const { world } = shard;
    // Crash members before the first election, under a leader, and several at once.
    for (let round = 0; round < 6; round++) {
      world.runUntil(world.nowMs + world.between(0, 400));
      const crashed = shard.members.filter(() => world.random.chance(0.5));
      for (const node of crashed) shard.crash(node);
      world.runUntil(world.nowMs + world.between(0, 200));
      for (const node of crashed) expect(shard.start(node)).toBe(true);
    }
    const client = expectContent(shard);
    expect(ask(shard, client, 'SET', 'new', 'value')).toBe('OK');
    for (const node of shard.members) shard.crash(node);
    for (const node of shard.members) shard.start(node);
    expect(ask(shard, expectContent(shard), 'GET', 'new')).toBe('value');
    for (const { disk } of shard.members) expect(disk.base.index).toBeGreaterThanOrEqual(1);
  },
);

test('the replacement for a lost disk receives the initial snapshot', () => {
  const shard = new SimShard({ seed: 307, begin: initialSnapshotFor });
  const primary = shard.ready();
  expectContent(shard);
  const replica = shard.members.find((node) => node !== primary && node.kind === 'data');
  if (replica === undefined) throw new Error('no replica');
  replica.lost = true;
  shard.crash(replica);
  const newcomer = shard.add('data');
  expect(newcomer.disk.snapshots.files).toEqual([]);
  shard.start(newcomer);
  const change = (kind: 'add-learner' | 'promote', id: string): void => {
    const asked = shard.ask(primary, ({ raft }) =>
      raft.proposeMembership({ kind, id }, raft.configIndex, primary.clock.monotonicMs()),
    );
    expect(asked).toHaveProperty('index');
  };
  change('add-learner', newcomer.id);
  const level = ({ member }: SimMember): boolean =>
    member?.applier.appliedIndex === primary.member?.raft.commitIndex;
  expect(shard.world.runUntilDone(() => level(newcomer), 10_000)).toBe(true);
  expect(newcomer.disk.snapshots.files.map(({ index }) => index)).toEqual([1]);
  expect(newcomer.digest().digest).toBe(primary.digest().digest);
  expect(newcomer.member?.keyspace.size).toBe(KEYS + 1);
});

test('a shard whose initial snapshot is dated a day ahead expires its keys on time', () => {
  const begin = (voters: readonly string[]): Uint8Array => {
    const engine = new Engine();
    engine.keyspace.nowMs = EPOCH_MS;
    engine.call('SET', 'session', '1', 'PXAT', `${EPOCH_MS + 10_000}`);
    return fileOf(engine.keyspace, {
      ...HEAD,
      index: 1,
      term: 1,
      configIndex: 0,
      membership: { voters, learners: [] },
      settings: new Uint8Array(0),
      shardTimeMs: EPOCH_MS + 86_400_000,
    });
  };
  const shard = new SimShard({ seed: 1, begin });
  // The primary runs for a while before it gets its first settings.
  pass(shard, 3000);
  const client = shard.connect(shard.ready());
  expect(ask(shard, client, 'EXISTS', 'session')).toBe(1);
  pass(shard, 7100);
  expect(ask(shard, client, 'EXISTS', 'session')).toBe(0);
});
